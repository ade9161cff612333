import { describe, expect, it } from 'vitest';
import { explain } from '#proxy/runtime/explain/explain.ts';
import {
  gatewayServiceName,
  managedByLabel,
  managedByOperator,
  placementAnnotation,
} from '#operator/dialects/gateway-api/resources/placement.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';
import { askListeners, publicPortsOf } from '#operator/admin/explain/request.ts';
import { explainCommand } from './explain/explain.ts';
import { gatewayApiRow } from './status/gateway-api-rows.ts';
import { statusCommand } from './status/status.ts';
import { validate } from './validate.ts';
import { compile, type TestOptions, optionsOf } from '#test/support/extensions.ts';

const object = (kind: string, name: string, spec: object) => ({
  apiVersion: 'gateway.networking.k8s.io/v1',
  kind,
  metadata: { name },
  spec,
});
const gateway = (name: string, gatewayClassName: string) =>
  object('Gateway', name, { gatewayClassName, listeners: [{ name: 'http', protocol: 'HTTP', port: 8080 }] });
const route = (name: string, parent: string, backend = 'web') =>
  object('HTTPRoute', name, {
    parentRefs: [{ name: parent }],
    hostnames: [`${name}.test`],
    rules: [{ backendRefs: [{ name: backend, port: 80 }] }],
  });

const usual = [
  ...service('web', 1),
  object('GatewayClass', 'other', { controllerName: 'example.com/other' }),
  gateway('ours', 'easegress'),
  gateway('theirs', 'other'),
  { ...route('shop', 'ours'), apiVersion: 'gateway.networking.k8s.io/v1beta1' },
  route('foreign', 'theirs', 'missing'),
];
const manifestsWith = (more: readonly object[]): string =>
  [...usual, ...more].map((document) => JSON.stringify(document)).join('\n---\n');
const run = (command: Parameters<typeof runCommand>[0], ...more: object[]) =>
  runCommand(command, ['-f', '-'], manifestsWith(more));
const explained = (url: string, ...more: object[]) =>
  run((argv, terminal) => explainCommand([url, ...argv], terminal, explain), ...more);

const leftAlone =
  'not served here: its parent is Gateway default/theirs, and GatewayClass other belongs to the controller "example.com/other"';

describe('a Gateway that needs a cluster', () => {
  const ownClass = {
    ...object('GatewayClass', 'own', { controllerName: 'megaease.com/ingress-controller' }),
    metadata: { name: 'own', annotations: { [placementAnnotation]: 'separate' } },
  };
  const listeners = [{ name: 'tcp', protocol: 'TCP', port: 8080 }];

  it.each<[string, object[], string[]]>([
    ['the shared class', [], []],
    ['a separate class from the files', [ownClass, gateway('apart', 'own')], []],
    [
      "the chart's separate class",
      [gateway('apart', 'easegress-separate')],
      ['Gateway default/apart, because only the chart'],
    ],
    [
      "another Gateway's port",
      [ownClass, object('Gateway', 'tcp', { gatewayClassName: 'own', listeners })],
      ['the listener tcp of Gateway default/tcp: '],
    ],
  ])('gets a note from validate only if a folder opens no port for it, as with %s', async (_, more, subjects) => {
    const { code, out } = await run(validate, ...more);
    expect(out).not.toContain('`gatewayClassName: easegress`');
    expect({ code, notes: out.match(/^note: from a folder.*/gm) ?? [] }).toEqual({
      code: 0,
      notes: subjects.map((subject) => expect.stringContaining(`opens no port for ${subject}`)),
    });
  });
});

describe('commands and the Gateway API', () => {
  it.each([
    ['web.default.svc', 'true', '0 errors'],
    ['web.default.svc', 'false', 'ExternalNameRefused'],
    ['web.other.svc', 'true', 'CrossNamespaceReference'],
    ['alias.default.svc', 'true', 'ExternalNameRefused'],
  ])('judges the ExternalName %s with --external-names=%s', async (externalName, allowed, expected) => {
    const alias = { ...object('Service', 'alias', { type: 'ExternalName', externalName }), apiVersion: 'v1' };
    const { out } = await runCommand(
      validate,
      ['-', '--external-names', allowed],
      manifestsWith([alias, route('a', 'ours', 'alias')]),
    );
    expect(out).toContain(expected);
  });

  it('validate has no findings for the objects of another controller, and says whose they are', async () => {
    const { code, out } = await run(validate);
    expect([code, out]).toEqual([0, expect.stringContaining('0 errors, 0 warnings')]);
    expect(out).toContain(leftAlone);
  });

  it('validate skips similar kinds that are not read', async () => {
    const istio = { ...object('Gateway', 'istio', {}), apiVersion: 'networking.istio.io/v1' };
    const { code, out } = await run(validate, istio);
    expect([code, out.match(/skipped 1 object of another program/g)?.length]).toEqual([0, 1]);
  });

  it('explain fails for a rule without a valid backend', async () => {
    const { code, out } = await explained('broken.test/', route('broken', 'ours', 'missing'));
    expect([code, out]).toEqual([1, expect.stringContaining('500: the rule is invalid or has no valid backend')]);
  });

  it('status shows the reasons of the specification', async () => {
    expect((await run(statusCommand)).code).toBe(0);
    const { code, out } = await run(statusCommand, route('broken', 'ours', 'missing'));
    expect(code).toBe(1);
    expect(out).toMatch(/HTTPRoute +default\/shop +True +True/);
    expect(out).toMatch(/HTTPRoute +default\/broken +True +False BackendNotFound/);
    expect(out).toMatch(/HTTPRoute +default\/foreign +- +-/);
    expect(out).toContain('GatewayClass other: not served here');
  });

  it('explain follows a route, and says why another is not served', async () => {
    const { code, out } = await explained('shop.test/');
    expect([code, out]).toEqual([0, expect.stringContaining('HTTPRoute default/shop')]);
    expect((await explained('foreign.test/')).out).toContain(leftAlone);
    expect((await explained('lost.test/', route('lost', 'ourz'))).out).toContain('default/ourz');
  });

  it('explain prints the path after the filters of a rule', async () => {
    const filters = [{ type: 'URLRewrite', urlRewrite: { path: { type: 'ReplaceFullPath', replaceFullPath: '/b' } } }];
    const rules = [{ filters, backendRefs: [{ name: 'web', port: 80 }] }];
    const rewriting = object('HTTPRoute', 'new', { ...route('new', 'ours').spec, rules });
    expect((await explained('new.test/a', rewriting)).out).toContain('asks for  /b\n');
  });

  it("explain finds a Gateway with its own address by its listener's port", () => {
    const raw = (kind: string, name: string, spec: object, more = {}): RawObject => {
      const marks = { createdAt: '', generation: 1, labels: {}, annotations: {}, location: '', imported: false };
      return { kind, namespace: 'default', name, spec: { ...spec }, ...marks, ...more };
    };
    const separate = { namespace: '', annotations: { [placementAnnotation]: 'separate' } };
    const managed = { namespace: 'system', labels: { [managedByLabel]: managedByOperator } };
    const objects = [
      raw('GatewayClass', 'own', { controllerName: 'megaease.com/ingress-controller' }, separate),
      raw('Gateway', 'own', gateway('own', 'own').spec),
      raw('HTTPRoute', 'shop', route('shop', 'own').spec),
      raw('Service', gatewayServiceName('default', 'own'), { ports: [{ port: 8080, targetPort: 20_000 }] }, managed),
    ];
    const fleet = { ports: [], defaultCertificate: null, selfMade: false };
    const options: TestOptions = { portMode: 'fleet', fleet, gateways: { servicesIn: 'system' } };
    const units = new Map(compile(objects, options).upserts.map(({ unit }) => [unit.name, unit]));
    const request = {
      method: 'GET',
      headers: [],
      ip: '127.0.0.1',
      publicPorts: publicPortsOf(objects, optionsOf(options)),
    };
    for (const port of [null, 8080]) {
      const place = { host: 'shop.test', port, scheme: null, target: '/' };
      expect(askListeners(units, { ...request, place }, explain)).toMatchObject([
        { url: 'http://shop.test:8080/', listener: 'listener/default/*:20000', owner: expect.stringContaining('shop') },
      ]);
    }
  });

  it('status of a cluster shows the worst of our entries', () => {
    const entry = (controllerName: string, status: string, reason: string) => ({
      controllerName,
      conditions: [{ type: 'Accepted', status, reason, observedGeneration: 1 }],
    });
    const parents = [entry('them', 'False', 'Theirs'), entry('us', 'True', 'Accepted'), entry('us', 'False', 'Ours')];
    const row = (status: object, generation = 1) =>
      gatewayApiRow({ conditions: [] }, status, { controllers: ['us'], generation });
    expect(row({ parents })).toMatchObject({ conditions: [{ reason: 'Ours' }], outdated: false });
    expect([row({ parents }, 2).outdated, row({}).outdated]).toEqual([true, false]);
    expect(row({ ...parents[1], addresses: [{ value: '192.0.2.1' }] }).addresses).toEqual(['192.0.2.1']);
  });
});
