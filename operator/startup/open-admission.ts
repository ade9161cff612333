// Opens the operator's admission webhook with its dependencies: the objects for name lookups, a certificate from the
// operator's CA and, in a cluster, the webhook configuration that must trust that CA. Called by the composition root.

import { systemClock } from '#proxy/common/process/clock.ts';
import { registerAdmissionMetrics } from '#operator/control/admission/admission-metrics.ts';
import { keepCaBundle } from '#operator/control/admission/ca-bundle.ts';
import { validateAdmission } from '#operator/control/admission/validate.ts';
import type { Webhook, WebhookOptions } from '#operator/control/admission/server.ts';
import type { Compiler } from '#operator/compile/compile.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import type { Authority } from '#operator/fleet/identity/authority.ts';
import type { RawObject } from '#operator/resources/object.ts';
import type { OperatorDeps } from './deps.ts';
import type { OperatorSettings } from './settings/settings.ts';
import type { Store } from '#operator/control/store.ts';

export interface AdmissionDeps extends Pick<OperatorDeps, 'client' | 'leadership' | 'metrics' | 'log' | 'run'> {
  readonly store: Store;
  readonly compiling: CompilerOptions;
  readonly compiled: Pick<Compiler, 'lostHosts' | 'preview'>;
  readonly authority: Authority;
  readonly webhook: Pick<WebhookOptions, 'inject'>;
}

/** Resolves once the webhook is listening, or with null if no address is configured. */
export async function openAdmission(settings: OperatorSettings, deps: AdmissionDeps): Promise<Webhook | null> {
  const { webhookListen: address, release, podNamespace } = settings;
  if (address === null) return null;
  // An operator without a webhook starts sooner if it does not load fastify.
  const { startWebhook } = await import('#operator/control/admission/server.ts');
  const { store, compiling: compiler, compiled, authority, client, leadership, log, run } = deps;
  const service = `${release}-webhook`;
  const ofService = podNamespace === '' ? [] : [`${service}.${podNamespace}`, `${service}.${podNamespace}.svc`];
  // The configuration is cluster-scoped, and another namespace may have a release of the same name.
  const name = podNamespace === '' ? service : `${service}.${podNamespace}`;
  const names = [...ofService, ...settings.names, address.host].filter((each) => each !== '');
  const find = (key: string): RawObject | undefined => store.get(key);
  const asked = { find, compiled, compiler };
  const proof = (): string => authority.derive('admission');
  const webhook = run.use(
    await startWebhook({
      address,
      certificate: () => authority.issue(names),
      validateAdmission: (request, proven) => validateAdmission(request, { ...asked, mayRevealNames: proven }),
      ...deps.webhook,
      proof,
      clock: systemClock,
      log,
    }),
  );
  const certificate = (): string => authority.certificate;
  const kept = { name, certificate, proof, leadership, clock: systemClock, random: Math.random, log };
  const configurations =
    deps.webhook.inject === undefined ? (['validating'] as const) : (['validating', 'mutating'] as const);
  const bundles =
    client === null
      ? []
      : configurations.map((configuration) => run.use(keepCaBundle({ ...kept, client, configuration })));
  run.defer(
    authority.onChange(() => {
      webhook.renew();
      for (const bundle of bundles) bundle.look();
    }),
  );
  registerAdmissionMetrics(deps.metrics, webhook, bundles);
  return webhook;
}
