import { expect, it } from 'vitest';
import { objectsOfScene, type Scene } from '#test/support/fixtures/route-scenes.ts';
import { diff } from '#test/support/gateway/diff-manifests.ts';

const plain = { name: 'one', kind: 'HTTPServer', backend: 'http', own: [], ofListener: [] } as Partial<Scene>;
const fourMiB = 4 * 2 ** 20;

function objectsOf(...parts: Partial<Scene>[]) {
  // Type-safe because the other fields of a scene may be absent.
  return objectsOfScene(Object.assign({}, plain, ...parts) as Scene, { gateway: 9000, http: 1, grpc: 2 });
}

it.each<[edit: string, exitCode: number, before: Partial<Scene>, change: Partial<Scene>]>([
  ['a limit of 4 MiB for gRPC', 1, { backend: 'grpc' }, { pathLimit: fourMiB }],
  ['a limit of 4 MiB for AI', 1, { backend: 'ai' }, { pathLimit: fourMiB }],
  ['error pages outside the flow', 1, {}, { unreached: 'pages' }],
  ["Envoy's rules outside the flow", 1, {}, { unreached: 'edge' }],
  ['a rewrite to the same prefix, after a filter', 1, { kind: 'Ingress', own: ['prefix'] }, { rewrite: '/v1' }],
  [
    'a login that leaves the listener',
    1,
    { kind: 'HTTPRoute', ofListener: ['login'] },
    { ofListener: [], own: ['login'] },
  ],
  [
    'error pages that move to one route',
    1,
    { kind: 'HTTPRoute', before: 'pages' },
    { before: undefined, own: ['pages'] },
  ],
  [
    'an `afterPipeline` that moves inside a login',
    1,
    { kind: 'HTTPRoute', after: 'mark', innerBefore: 'login' },
    { swapsAfter: true },
  ],
  ['a limit that moves to the server', 0, { pathLimit: 1000 }, { pathLimit: undefined, serverLimit: 1000 }],
  ['another spelling of no limit', 0, { pathLimit: -1 }, { pathLimit: -2 }],
  ['another filter outside the flow', 0, {}, { unreached: 'mark' }],
])('for %s, diff exits with %i', async (_, exitCode, before, change) => {
  expect((await diff(objectsOf(before), objectsOf(before, change))).code).toBe(exitCode);
});

it('reports the filters of a listener that has no routes', async () => {
  const withoutRoutes = (ofListener: Scene['ofListener']) =>
    objectsOf({ kind: 'HTTPRoute', ofListener }).filter(({ kind }) => kind !== 'HTTPRoute');
  expect((await diff(withoutRoutes(['login']), withoutRoutes(['mock']))).code).toBe(1);
});
