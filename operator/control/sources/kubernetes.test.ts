// Covers what the real API server cannot be made to do. The rest of this source is tested against a real one
// (test/kubernetes/apiserver).

import { describe, expect, it } from 'vitest';
import { namespaceKind } from '#operator/resources/builtin/namespace.ts';
import { backendTlsPolicyKind } from '#operator/dialects/gateway-api/resources/backend-tls-policy.ts';
import { httpServerKind } from '#operator/resources/http-server/http-server.ts';
import type { ResourceKind } from '#operator/resources/kind.ts';
import { referenceGrantKind } from '#operator/resources/builtin/reference-grant.ts';
import { serviceKind } from '#operator/resources/builtin/service.ts';
import { openSourceOf } from '#test/support/kubernetes/cluster-source.ts';
import { ObjectWitness } from '#test/support/suites/object-source-contract.ts';
import {
  apiObject,
  listOf,
  refuses,
  ScriptedApi,
  type ScriptStep,
} from '#test/support/kubernetes/fakes/scripted-api.ts';

const listed = listOf('7', [apiObject('a', '1', { spec: {} })]);

/** `answers` has the successive lists for each kind. Watches stay open. */
async function firstSeen(
  ...answers: readonly (readonly [ResourceKind, ...ScriptStep[]])[]
): Promise<readonly string[]> {
  const lists = new Map(answers.map(([{ plural }, ...steps]) => [plural, steps]));
  const step: ScriptStep = (response, request) => {
    const { pathname, searchParams } = new URL(request.url ?? '', 'http://api.test');
    const plural = pathname.slice(pathname.lastIndexOf('/') + 1);
    if (!searchParams.has('watch')) lists.get(plural)?.shift()?.(response, request);
  };
  await using api = await ScriptedApi.start(...Array.from({ length: 20 }, () => step));
  await using opened = await openSourceOf(api.cluster, { namespaces: [], kinds: answers.map(([kind]) => kind) });
  const witness = new ObjectWitness();
  await opened.source.start(witness.listen);
  return witness.names();
}

describe('the initial objects', () => {
  it('wait for all kinds while everything is forbidden, as on an API server that has just started', async () => {
    const servers = [httpServerKind, refuses(403), refuses(403), listed] as const;
    const grants = [referenceGrantKind, refuses(403), listed] as const;
    expect(await firstSeen(servers, grants)).toEqual(['HTTPServer/a', 'ReferenceGrant/a']);
  });

  it('do not wait for a policy of another controller whose list never comes, and report it as unread', async () => {
    expect(await firstSeen([httpServerKind, listed], [{ ...referenceGrantKind, foreign: true }])).toEqual([
      'HTTPServer/a',
      'UnreadPolicies/all',
    ]);
  });

  it('wait for an optional kind of ours whose list fails, because its objects may protect routes', async () => {
    const grants = [referenceGrantKind, refuses(429), refuses(500), listed] as const;
    expect(await firstSeen([httpServerKind, listed], grants)).toEqual(['HTTPServer/a', 'ReferenceGrant/a']);
  });

  it.each([
    ['the cluster lacks in all of its versions', [refuses(404), refuses(404)]],
    ['the operator may not read', [refuses(403), refuses(403)]],
  ])('do not wait for an optional kind that %s', async (_, refusals) => {
    expect(await firstSeen([httpServerKind, listed], [referenceGrantKind, ...refusals])).toEqual(['HTTPServer/a']);
  });
});

describe('with the Gateway API', () => {
  it('a kind is listed and watched in the version that older CRDs serve', async () => {
    const policy = apiObject('a', '1', { apiVersion: 'gateway.networking.k8s.io/v1alpha3', spec: {} });
    await using api = await ScriptedApi.start(refuses(404), listOf('7', [policy]));
    const kinds = [backendTlsPolicyKind];
    await using opened = await openSourceOf(api.cluster, { namespaces: [], kinds, gatewayApi: true });
    await opened.source.start(() => undefined);
    const watch = await api.request(3);
    expect([watch.pathname, watch.searchParams.has('watch')]).toEqual([
      '/apis/gateway.networking.k8s.io/v1alpha3/backendtlspolicies',
      true,
    ]);
    expect(opened.source.observed('BackendTLSPolicy/default/a')?.servedVersion).toBe('v1alpha3');
  });

  it.each([true, false])('the labels of namespaces are kept: %s', async (keeps) => {
    const labels = { team: 'shop' };
    await using api = await ScriptedApi.start(listOf('7', [{ metadata: { name: 'a', resourceVersion: '1', labels } }]));
    await using opened = await openSourceOf(api.cluster, {
      kinds: [{ ...namespaceKind, needs: keeps ? ['Namespace'] : [] }],
    });
    const kept: unknown[] = [];
    await opened.source.start((events) => {
      for (const event of events) if (event.type === 'upsert') kept.push(event.object.labels);
    });
    expect(kept).toEqual(keeps ? [labels] : []);
  });
});

describe('a watched namespace', () => {
  /** The API server refuses the paths that match `forbidden.paths`. Each list has an object named like its namespace. */
  async function open(run: AsyncDisposableStack, forbidden: { paths: RegExp }, ownNamespace = '') {
    const step: ScriptStep = (response, request) => {
      const [path = '', name = ''] = /(\w+)\/\w+(?=\?)/.exec(request.url ?? '') ?? [];
      const list = listOf('7', [{ metadata: { name, namespace: name, resourceVersion: '1' }, spec: {} }]);
      if (!request.url?.includes('watch=')) (forbidden.paths.test(path) ? refuses(403) : list)(response, request);
    };
    const api = run.use(await ScriptedApi.start(...Array.from({ length: 200 }, () => step)));
    const kinds = [httpServerKind, serviceKind, referenceGrantKind];
    return run.use(await openSourceOf(api.cluster, { namespaces: ['a', 'b'], kinds, ownNamespace }));
  }

  it.each([/^b/, /^b.services/])('is left out whole while %s is forbidden, and returns whole', async (paths) => {
    await using run = new AsyncDisposableStack();
    const forbidden = { paths };
    const { source, lines } = await open(run, forbidden);
    const witness = new ObjectWitness();
    await source.start(witness.listen);
    expect([witness.names(), [...source.leftOut]]).toEqual([['HTTPServer/a', 'ReferenceGrant/a', 'Service/a'], ['b']]);
    expect(lines).toContainEqual({ level: 'warn', message: expect.stringContaining('is gone or forbidden') });
    forbidden.paths = /^$/;
    await witness.until(() => witness.names().length > 3);
    expect([witness.names().length, source.leftOut.size]).toEqual([6, 0]);
  });

  it('comes with what GlobalFilters need from the operator’s namespace, but without its routes and grants', async () => {
    await using run = new AsyncDisposableStack();
    const { source } = await open(run, { paths: /^$/ }, 'own');
    const witness = new ObjectWitness();
    await source.start(witness.listen);
    expect(witness.names().filter((name) => name.endsWith('/own'))).toEqual(['Service/own']);
  });

  it('is served with a warning if the operator’s namespace is forbidden', async () => {
    await using run = new AsyncDisposableStack();
    const { source, lines } = await open(run, { paths: /^own/ }, 'own');
    await source.start(() => undefined);
    expect({ lines, failures: source.failures() }).toEqual({
      lines: [{ level: 'warn', message: expect.stringMatching(/services in namespace own.*cannot see/) }],
      failures: [],
    });
  });

  it.each([
    ['all are forbidden', /./, ''],
    ['the operator runs in it', /^b/, 'b'],
  ])('blocks the initial sync if %s', async (_, paths, own) => {
    await using run = new AsyncDisposableStack();
    const { source } = await open(run, { paths }, own);
    source.start(() => undefined).catch(() => undefined);
    await expect.poll(() => source.counts().get('Service')?.failures, { timeout: 20_000 }).toBeGreaterThan(3);
    expect(source.blocked).toContain('not allowed');
  });
});
