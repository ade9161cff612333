// Reads which release of the Gateway API the cluster's CRDs come from. The meaning of some fields depends on that
// version, so every replica of the operator passes the version to compile, as an internal object that users cannot
// write.

import { type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import type { Clock } from '#proxy/common/process/clock.ts';
import type { Store } from '#operator/control/store.ts';
import type { StartContext } from '#operator/extension.ts';
import { ApiError, type ApiClient, metadataType } from '#operator/kubernetes/client/client.ts';
import { noMetadata } from '#operator/resources/object.ts';
import { crdVersionKind } from './compile/options.ts';
import { gatewayGroup } from './resources/shared.ts';

interface WatchDeps {
  readonly client: Pick<ApiClient, 'request'>;
  readonly clock: Pick<Clock, 'timer'>;
  readonly store: Pick<Store, 'apply'>;
  readonly log: Pick<StartContext['log'], 'warn'>;
  readonly signal?: AbortSignal | undefined;
}

/** The version is polled, because the operator has permission to get CRDs, but not to watch them. */
const intervalMs = 30_000;
const firstRetryMs = 1_000;
const timeoutMs = 10_000;

export async function readCrdAnnotations(
  client: WatchDeps['client'],
  name: string,
  signal: AbortSignal,
): Promise<Mapping> {
  const crd = await client.request({
    path: `/apis/apiextensions.k8s.io/v1/customresourcedefinitions/${name}`,
    accept: metadataType,
    signal,
  });
  return mappingOf(mappingOf(mappingOf(crd)['metadata'])['annotations']);
}

/** The version of the CRD of HTTPRoute. Empty if that CRD is missing or has no version; `ifForbidden` if it may not be read. */
export async function readCrdVersion(client: WatchDeps['client'], ifForbidden = ''): Promise<string> {
  try {
    const annotations = await readCrdAnnotations(client, `httproutes.${gatewayGroup}`, AbortSignal.timeout(timeoutMs));
    const version = annotations[`${gatewayGroup}/bundle-version`];
    return typeof version === 'string' ? version : '';
  } catch (error) {
    if (error instanceof ApiError && error.status === 403) return ifForbidden;
    if (error instanceof ApiError && error.status === 404) return '';
    throw error;
  }
}

/**
 * Resolves after the first answer, because without the version an ExternalAuth would pass on headers that it must remove.
 * A later failure keeps the last version. That includes a 403, because a starting API server forbids everything.
 */
export async function watchCrdVersion({ client, clock, store, log, signal }: WatchDeps): Promise<Disposable> {
  let isStopped = false;
  let hasFailed = false;
  let lastVersion = '';
  let cancelTimer: (() => void) | null = null;
  const read = async (): Promise<boolean> => {
    const version = await readCrdVersion(client, lastVersion).catch((err: unknown) => {
      if (!hasFailed && !isStopped) log.warn({ err }, 'cannot read the version of the Gateway API CRDs; retrying');
      return null;
    });
    if (isStopped) return false;
    hasFailed = version === null;
    lastVersion = version ?? lastVersion;
    const object = { ...noMetadata, kind: crdVersionKind, namespace: '', name: 'httproutes', spec: { version } };
    if (!hasFailed) store.apply([{ type: 'upsert', object }]);
    return !hasFailed;
  };
  const poll = (): void => {
    if (!isStopped) cancelTimer = clock.timer(intervalMs, () => void read().then(poll));
  };
  while (!(await read())) {
    await new Promise<void>((resolve) => clock.timer(firstRetryMs, resolve));
    signal?.throwIfAborted();
  }
  poll();
  return {
    [Symbol.dispose]() {
      isStopped = true;
      cancelTimer?.();
    },
  };
}
