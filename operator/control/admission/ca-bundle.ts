// Sets `caBundle` and the path in a webhook configuration, which the chart creates without them. Only the
// leader writes them, whenever they differ from the desired values: after a chart upgrade or a CA rotation. The rest of
// the object is left alone.

import { backOffMs, onceBack } from '#operator/kubernetes/back-off.ts';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import type { ApiDeps } from '#operator/kubernetes/client/deps.ts';
import type { Leadership } from '#operator/kubernetes/election/leadership.ts';
import { ListWatch } from '#operator/kubernetes/watch/list-watch.ts';
import { troubleOf } from '#operator/kubernetes/watch/trouble.ts';
import type { ApiObject } from '#operator/kubernetes/watch/watch-lines.ts';
import { injectionPath, webhookPath } from './server.ts';

export interface CaBundleOptions extends ApiDeps {
  /** Default: the validating configuration. */
  readonly configuration?: keyof typeof configurations;
  readonly name: string;
  /** Returns the current certificate as PEM. */
  readonly certificate: () => string;
  /** The secret last segment of the path that the API server calls. */
  readonly proof: () => string;
  readonly leadership: Leadership;
}

export interface CaBundle extends Disposable {
  readonly written: number;
  /** Call when the CA or the leader may have changed. */
  look(): void;
}

const group = '/apis/admissionregistration.k8s.io/v1';

const configurations = {
  validating: {
    kind: 'ValidatingWebhookConfiguration',
    collection: `${group}/validatingwebhookconfigurations`,
    path: webhookPath,
  },
  mutating: {
    kind: 'MutatingWebhookConfiguration',
    collection: `${group}/mutatingwebhookconfigurations`,
    path: injectionPath,
  },
};

export function keepCaBundle(options: CaBundleOptions): CaBundle {
  return new BundleKeeper(options);
}

class BundleKeeper implements CaBundle {
  written = 0;
  private readonly options: CaBundleOptions;
  private readonly watch: ListWatch<ApiObject>;
  private readonly stops: readonly (() => void)[];
  private current: ApiObject | null = null;
  private writing = false;
  private failures = 0;
  private complained = '';
  private ended = false;
  private cancel: () => void = () => undefined;

  constructor(options: CaBundleOptions) {
    this.options = options;
    const { client, name, clock, random, log, leadership } = options;
    const { kind, collection } = configurations[options.configuration ?? 'validating'];
    this.watch = new ListWatch({
      client,
      path: collection,
      name,
      metadataOnly: false,
      keep: (object) => object,
      onChange: (changes) => {
        for (const change of changes) this.current = change.type === 'upsert' ? change.value : null;
        this.look();
      },
      listed: () => undefined,
      troubled: (trouble) => {
        const what = `${kind} ${name}`;
        if (trouble === null) return log.info({}, `${what} can be read again`);
        const need = trouble.kind === 'forbidden' ? '; grant get, list, watch and patch on it' : '';
        log.warn({ reason: trouble.message }, `${what} cannot be read${need}`);
      },
      clock,
      random,
    });
    const back = { clock, random, reach: client.reach };
    this.stops = [leadership.onChange(() => this.look()), onceBack(() => this.look(), back)];
    void this.watch.run();
  }

  look(): void {
    void this.step();
  }

  [Symbol.dispose](): void {
    this.ended = true;
    this.cancel();
    for (const stop of this.stops) stop();
    this.watch[Symbol.dispose]();
  }

  /** One write at a time. The watch delivers the updated object, which is then checked again. */
  private async step(): Promise<void> {
    const { client, name, leadership, clock, random, log, certificate, proof } = this.options;
    if (this.writing || this.ended || this.current === null || !leadership.mayWrite()) return;
    const { kind, collection, path: called } = configurations[this.options.configuration ?? 'validating'];
    const body = webhookPatch(this.current, { certificate: certificate(), path: `${called}/${proof()}` });
    if (body === null) return;
    this.cancel();
    this.writing = true;
    let again = 0;
    try {
      const path = `${collection}/${encodeURIComponent(name)}`;
      const answer = await client.request({ method: 'PATCH', path, contentType: 'application/json-patch+json', body });
      this.current = answer as ApiObject;
      this.written++;
      this.failures = 0;
      this.complained = '';
      log.info({ object: `${kind} ${name}` }, 'updated the certificate authority of the webhook');
    } catch (error) {
      // A concurrent change (422: the patch's test failed). The watch will deliver it.
      const overtaken =
        error instanceof ApiError && (error.status === 409 || error.status === 422 || error.status === 404);
      this.failures++;
      again = backOffMs(this.failures, random);
      // Log each error once. An API server outage is logged centrally.
      const { message } = troubleOf(error);
      if (overtaken || message === this.complained || client.reach.state === 'away') return;
      this.complained = message;
      log.warn({ reason: message }, 'cannot update the certificate authority of the webhook; retrying');
    } finally {
      this.writing = false;
      if (again === 0) this.look();
      else if (!this.ended) this.cancel = clock.timer(again, () => this.look());
    }
  }
}

// Builds the patch of a webhook configuration that sets `caBundle`, so that the API server trusts the webhook, and
// the path, whose last segment is a secret. The chart sets neither.
interface Operation {
  readonly op: 'test' | 'add';
  readonly path: string;
  readonly value: string;
}

interface WebhookFacts {
  /** The certificate to trust, as PEM. */
  readonly certificate: string;
  /** The path to call. Its last segment is known only to the API server. */
  readonly path: string;
}

/** Returns null if the object is up to date or there is nothing to set. */
function webhookPatch(object: ApiObject, { certificate, path }: WebhookFacts): Operation[] | null {
  if (certificate === '') return null;
  const bundle = Buffer.from(certificate).toString('base64');
  const webhooks = Array.isArray(object['webhooks']) ? (object['webhooks'] as unknown[]) : [];
  const changes = webhooks.flatMap((webhook, index): Operation[] => {
    const { clientConfig } = webhook as { readonly clientConfig?: ClientConfig };
    if (clientConfig === undefined) return [];
    const at = `/webhooks/${index}/clientConfig`;
    const bundled = clientConfig.caBundle === bundle;
    const bundleOperations: Operation[] = bundled ? [] : [{ op: 'add', path: `${at}/caBundle`, value: bundle }];
    return [...bundleOperations, ...whereTo(clientConfig, at, path)];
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
