// Builds the patch of a webhook configuration that sets `caBundle`, so that the API server trusts the webhook, and
// the path, whose last segment is a secret. The chart sets neither. Pure; called by ca-bundle.ts.

import type { ApiObject } from '#operator/kubernetes/watch/watch-lines.ts';

export interface Operation {
  readonly op: 'test' | 'add';
  readonly path: string;
  readonly value: string;
}

export interface WebhookFacts {
  /** The certificate to trust, as PEM. */
  readonly certificate: string;
  /** The path to call. Its last segment is known only to the API server. */
  readonly path: string;
}

/** Returns null if the object is up to date or there is nothing to set. */
export function webhookPatch(object: ApiObject, { certificate, path }: WebhookFacts): Operation[] | null {
  if (certificate === '') return null;
  const bundle = Buffer.from(certificate).toString('base64');
  const webhooks = Array.isArray(object['webhooks']) ? (object['webhooks'] as unknown[]) : [];
  const changes = webhooks.flatMap((webhook, index): Operation[] => {
    const { clientConfig } = webhook as { readonly clientConfig?: ClientConfig };
    if (clientConfig === undefined) return [];
    const at = `/webhooks/${index}/clientConfig`;
    const bundled = clientConfig.caBundle === bundle;
    const told: Operation[] = bundled ? [] : [{ op: 'add', path: `${at}/caBundle`, value: bundle }];
    return [...told, ...whereTo(clientConfig, at, path)];
  });
  if (changes.length === 0) return null;
  return [{ op: 'test', path: '/metadata/resourceVersion', value: object.metadata.resourceVersion }, ...changes];
}

interface ClientConfig {
  readonly caBundle?: unknown;
  readonly service?: { readonly path?: unknown };
  readonly url?: unknown;
}

/** The webhook is addressed by a Service or, in installations without one, by a URL. */
function whereTo({ service, url }: ClientConfig, at: string, path: string): Operation[] {
  if (service !== undefined) {
    return service.path === path ? [] : [{ op: 'add', path: `${at}/service/path`, value: path }];
  }
  if (typeof url !== 'string' || !URL.canParse(url)) return [];
  const wanted = new URL(path, url).href;
  return url === wanted ? [] : [{ op: 'add', path: `${at}/url`, value: wanted }];
}
