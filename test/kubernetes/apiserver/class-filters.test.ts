// The GlobalFilters in the operator's namespace, as the operator's source reads them.

import { expect, inject, it } from 'vitest';
import { createStore } from '#operator/control/store.ts';
import { ourClass } from '#test/support/fixtures/attached.ts';
import { openSourceOf } from '#test/support/kubernetes/cluster-source.ts';
import { TestNamespace } from '#test/support/kubernetes/test-namespace.ts';
import { until } from '#test/support/until.ts';

const { kubeconfig } = inject('apiServer');
// Operators of other tests watch the same API server, so this class must not be theirs.
const className = 'class-filters';

async function putLogin(namespace: TestNamespace): Promise<void> {
  await namespace.apply({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name: 'login' },
    stringData: { users: 'ann:{PLAIN}word' },
  });
  const users = { valueFrom: { secretKeyRef: { name: 'login', key: 'users' } } };
  await namespace.put('Filter', 'login', { kind: 'Validator', basicAuth: { users } });
  const targetRefs = [{ ...ourClass, name: className }];
  await namespace.put('BackendPolicy', 'login', { targetRefs, maxConcurrentRequests: 10 });
  await namespace.put('GlobalFilter', 'login', {
    targetRefs,
    beforePipeline: { filters: [{ name: 'login', filterRef: { name: 'login' } }] },
  });
}

it.each(['unwatched', 'deleted'])(
  'keeps the login of its own %s namespace, but not the routes there',
  async (state) => {
    using own = await TestNamespace.create();
    using shop = await TestNamespace.create();
    await putLogin(own);
    await own.put('HTTPServer', 'web', { port: 80, className });
    await using opened = await openSourceOf(kubeconfig, {
      namespaces: state === 'unwatched' ? [shop.name] : [],
      ownNamespace: own.name,
    });
    const store = createStore();
    await opened.source.start((events) => store.apply(events));
    const kindsIn = ({ name }: TestNamespace) =>
      store
        .list()
        .filter(({ namespace }) => namespace === name)
        .map(({ kind }) => kind);
    const kept = ['BackendPolicy', 'Filter', 'GlobalFilter', 'Secret'];
    if (state === 'deleted') {
      await own.client.request({ method: 'DELETE', path: `/api/v1/namespaces/${own.name}` });
      await until('the route is gone', () => !kindsIn(own).includes('HTTPServer'));
      for (const kind of kept) await own.remove(kind, 'login');
      await putLogin(shop);
      await until('later changes have arrived', () => kindsIn(shop).length === kept.length);
    }
    expect(kindsIn(own)).toEqual(kept);
  },
);
