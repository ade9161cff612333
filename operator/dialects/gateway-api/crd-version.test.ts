import { expect, it } from 'vitest';
import { createStore } from '#operator/control/store.ts';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import { watchCrdVersion } from './crd-version.ts';

it('waits for the version of the CRDs, follows it, and keeps the last one while the API server fails', async () => {
  const crd = (version: string) => ({
    metadata: { annotations: { 'gateway.networking.k8s.io/bundle-version': version } },
  });
  const responses = [429, crd('v1.6.3'), crd('v1.7.1'), 500, 500, 403, 404];
  const store = createStore();
  const warnings: unknown[] = [];
  let scheduled = Promise.withResolvers<() => void>();
  using _ = await watchCrdVersion({
    store,
    client: {
      request() {
        const next = responses.shift();
        return typeof next === 'number' ? Promise.reject(new ApiError(next, {})) : Promise.resolve(next);
      },
    },
    clock: {
      timer(ms, fn) {
        if (ms === 1_000) fn();
        else scheduled.resolve(fn);
        return () => {};
      },
    },
    log: { warn: (fields) => void warnings.push(fields) },
  });
  const seen = [store.list()[0]?.spec['version']];
  while (responses.length > 0) {
    const read = await scheduled.promise;
    scheduled = Promise.withResolvers();
    read();
    await scheduled.promise;
    seen.push(store.list()[0]?.spec['version']);
  }
  expect([seen, warnings.length]).toEqual([['v1.6.3', 'v1.7.1', 'v1.7.1', 'v1.7.1', 'v1.7.1', ''], 2]);
});
