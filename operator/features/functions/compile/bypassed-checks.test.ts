import { describe, expect, it } from 'vitest';
import { diffCommand } from '#operator/commands/diff/diff.ts';
import { validate } from '#operator/commands/validate.ts';
import { gatewayApiObject, hostRoute } from '#test/support/fixtures/envoy-manifests.ts';
import { folderWith } from '#test/support/fixtures/folder.ts';
import { ingress } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { runCommand } from '#test/support/gateway/run-command.ts';

type Fields = Readonly<Record<string, unknown>>;

const group = 'easegress.megaease.com';
const own = (kind: string, name: string, spec: Fields): Fields => ({
  apiVersion: `${group}/v1alpha1`,
  kind,
  metadata: { name },
  spec,
});
const refund = (route: Fields = {}): Fields =>
  own('FunctionSpec', 'refund', {
    runtime: 'inline',
    source: { inline: 'export default () => new Response();' },
    route,
  });
const key = { name: 'key', kind: 'Validator', headers: { Key: { values: ['k'] } } };
const call = { name: 'call', kind: 'Function', function: 'refund' };
const pipeline = (name: string, ...filters: Fields[]): Fields => own('Pipeline', name, { filters });
const server = (more: Fields = {}): Fields =>
  own('HTTPServer', 'web', { port: 8000, rules: [{ paths: [{ backend: 'app' }] }], ...more });
const named = (kind: string, name: string): Fields => ({ type: 'ExtensionRef', extensionRef: { group, kind, name } });
const gateway = (listener: Fields = {}): Fields =>
  gatewayApiObject('Gateway', 'edge', {
    gatewayClassName: 'easegress',
    listeners: [{ name: 'http', protocol: 'HTTP', port: 8001, ...listener }],
  });
const route = (...filters: Fields[]): Fields =>
  hostRoute('shop', { rules: [{ filters, backendRefs: [{ group, kind: 'FunctionSpec', name: 'refund' }] }] });
const guarding = (target: Fields): Fields =>
  own('GlobalFilter', 'login', { targetRefs: [target], beforePipeline: { filters: [key] } });
const entry = (annotations: Record<string, string>): Fields => {
  const backend = { resource: { apiGroup: group, kind: 'FunctionSpec', name: 'refund' } };
  const rules = [{ host: 'shop', http: { paths: [{ path: '/', pathType: 'Prefix', backend }] } }];
  return ingress('shop', { ingressClassName: 'easegress', rules }, { annotations });
};
const guarded = [server(), pipeline('app', key, call)];

async function warns(...objects: Fields[]): Promise<boolean> {
  const { code, out, err } = await runCommand(validate, ['-f', '-'], manifest(...objects));
  expect([code, code === 0 || out + err]).toEqual([0, true]);
  return /also call it at \/fn\/default\/refund.*\[FunctionAlsoPublic]/.test(out + err);
}

describe("a function's default route", () => {
  it.each<[string, Fields[]]>([
    ['a filter of its pipeline', guarded],
    [
      'a filter before a shared Filter',
      [
        server(),
        pipeline('app', key, { name: 'call', filterRef: { name: 'call' } }),
        own('Filter', 'call', { kind: 'Function', function: 'refund' }),
      ],
    ],
    ['an address list', [server({ ipFilter: { blockByDefault: true } }), pipeline('app', call)]],
    [
      'the filters of an Ingress',
      [entry({ 'easegress.ingress.kubernetes.io/filters': 'Pipeline/login' }), pipeline('login', key)],
    ],
    ['an annotation', [entry({ 'nginx.ingress.kubernetes.io/whitelist-source-range': '10.0.0.0/8' })]],
    [
      'the filter of a class',
      [entry({}), guarding({ group: 'networking.k8s.io', kind: 'IngressClass', name: 'easegress' })],
    ],
    ['the filter of a rule', [gateway(), route(named('Pipeline', 'login')), pipeline('login', key)]],
    [
      'the filter of a Gateway',
      [gateway(), route(), guarding({ group: 'gateway.networking.k8s.io', kind: 'Gateway', name: 'edge' })],
    ],
    [
      'the filter of a listener',
      [gateway({ filters: { requests: [named('Pipeline', 'login')] } }), route(), pipeline('login', key)],
    ],
  ])('gets a warning if it avoids %s', async (_, objects) => {
    expect(await warns(refund(), ...objects)).toBe(true);
  });

  it.each<[string, Fields[]]>([
    ['it is switched off', [refund({ visibility: 'none' }), ...guarded]],
    ['its path is written out', [refund({ path: '/fn/default/refund' }), ...guarded]],
    ['it has the same check', [refund({ pipelineRef: { name: 'login' } }), pipeline('login', key), ...guarded]],
    ['its callers are open too', [refund(), server(), pipeline('app', call), gateway(), route(), entry({})]],
  ])('gets no warning if %s', async (_, objects) => {
    expect(await warns(...objects)).toBe(false);
  });

  it('fails a diff when the way around appears, and only then', async () => {
    const folder = (...objects: Fields[]): string => folderWith({ 'all.yaml': manifest(...objects) });
    const [empty, open] = [folder(pipeline('login', key)), folder(refund(), ...guarded)];
    const diff = (from: string) => runCommand(diffCommand, ['--from', from, '-f', open, '--fail-on', 'less-protected']);
    expect(await diff(empty)).toMatchObject({
      code: 1,
      out: expect.stringContaining('/fn/default/refund of any host'),
    });
    expect(await diff(open)).toMatchObject({ code: 0 });
  });
});
