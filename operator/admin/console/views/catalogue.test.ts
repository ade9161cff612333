// The names by which links refer to routes.

import { expect, it } from 'vitest';
import { createCompiler, optionsOf } from '#test/support/extensions.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, mock, route, server } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import type { ConsoleSource } from '../source.ts';
import { ConsoleCatalogue } from './catalogue.ts';

function routeNames(...documents: Record<string, unknown>[]): string[] {
  const objects = objectsFromYaml(manifest(...documents));
  const compiler = createCompiler();
  compiler.update(objects.map((object) => ({ type: 'upsert', object })));
  const control = { compiler, compiling: optionsOf(), store: { list: () => objects }, history: { list: () => [] } };
  return new ConsoleCatalogue({ control, portOffset: 0 } as unknown as ConsoleSource).routes.map(({ row }) => row.name);
}

it('differ for routes that only a hidden header value tells apart', () => {
  const paths = ['one', 'two'].map((key) => route('/', 'a', { headers: [{ key: 'X-Api-Key', values: [key] }] }));
  expect(routeNames(server('web', 80, paths), mock('a', ''))).toEqual([
    '/* X-Api-Key HTTPServer/default/web',
    '/* X-Api-Key HTTPServer/default/web (2)',
  ]);
});

it('stay when the weights of a split or the port change', () => {
  const apiVersion = 'gateway.networking.k8s.io/v1';
  const namesWith = (weight: number, port: number): string[] => {
    const backendRefs = [weight, 100 - weight].map((each, at) => ({ name: `v${at}`, port: 80, weight: each }));
    return routeNames(
      {
        apiVersion,
        kind: 'GatewayClass',
        metadata: { name: 'easegress' },
        spec: { controllerName: 'megaease.com/ingress-controller' },
      },
      {
        apiVersion,
        kind: 'Gateway',
        metadata: { name: 'edge' },
        spec: { gatewayClassName: 'easegress', listeners: [{ name: 'web', protocol: 'HTTP', port }] },
      },
      {
        apiVersion,
        kind: 'HTTPRoute',
        metadata: { name: 'shop' },
        spec: { parentRefs: [{ name: 'edge' }], rules: [{ backendRefs }] },
      },
      ...service('v0', 80),
      ...service('v1', 80),
    );
  };
  expect(new Set(namesWith(90, 8000)).size).toBe(2);
  expect(namesWith(50, 8001)).toEqual(namesWith(90, 8000));
});
