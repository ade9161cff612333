// Supplies the fleet's default certificate when no Secret is configured. Compile receives it before the initial compile
// and on each change, as an object whose name cannot occur in a cluster. Called by the composition root.

import { selfMadeCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { selfMadeSecret } from '#operator/compile/listeners/fleet.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';
import { openDefaultCertificate } from '#operator/kubernetes/default-certificate.ts';
import { systemClock } from '#proxy/common/process/clock.ts';
import type { RawObject } from '#operator/resources/object.ts';
import type { OperatorDeps } from './deps.ts';
import type { OperatorSettings } from './settings/settings.ts';
import type { ObjectEvent, ObjectSource } from '#operator/control/sources/object-event.ts';

export interface DefaultCertificateDeps extends Pick<OperatorDeps, 'leadership' | 'log' | 'run' | 'signal'> {
  readonly client: ApiClient;
}

type Pair = { readonly certificate: string; readonly key: string };

/** Returns `source` with the certificate added. Used only if `selfMade` is set. */
export async function withDefaultCertificate(
  source: ObjectSource,
  { release, podNamespace: namespace }: Pick<OperatorSettings, 'release' | 'podNamespace'>,
  deps: DefaultCertificateDeps,
): Promise<ObjectSource> {
  // Outside a cluster there is no namespace to keep it in.
  if (namespace === '')
    return joined(source, { pair: selfMadeCertificate(Date.now()), onChange: () => () => undefined });
  const wallClock = (): number => deps.client.serverClock.now();
  const kept = deps.run.use(
    await openDefaultCertificate({ ...deps, release, namespace, wallClock, clock: systemClock, random: Math.random }),
  );
  return joined(source, kept);
}

function joined(
  source: ObjectSource,
  kept: { readonly pair: Pair; onChange(listener: () => void): () => void },
): ObjectSource {
  let stop = (): void => undefined;
  return {
    start(listener: (events: readonly ObjectEvent[]) => void) {
      const emit = (): void => listener([{ type: 'upsert', object: secretOf(kept.pair) }]);
      emit();
      stop = kept.onChange(emit);
      return source.start(listener);
    },
    [Symbol.asyncDispose]() {
      stop();
      return source[Symbol.asyncDispose]();
    },
  };
}

function secretOf({ certificate, key }: Pair): RawObject {
  const stringData = { 'tls.crt': certificate, 'tls.key': key };
  return {
    ...selfMadeSecret,
    createdAt: '',
    generation: 0,
    labels: {},
    annotations: {},
    spec: { type: 'kubernetes.io/tls', stringData },
    location: '',
    imported: false,
  };
}
