import { describe, expect, it } from 'vitest';
import { createCompiler } from '#test/support/extensions.ts';
import { gatewayApiObject, hostRoute } from '#test/support/fixtures/envoy-manifests.ts';
import { ingress } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';

type Fields = Readonly<Record<string, unknown>>;

const group = 'easegress.megaease.com';
const own = (kind: string, name: string, spec: Fields): Fields => ({
  apiVersion: `${group}/v1alpha1`,
  kind,
  metadata: { name },
  spec,
});
const refund = (route: Fields = {}, more: Fields = {}): Fields =>
  own('FunctionSpec', 'refund', {
    runtime: 'inline',
    source: { inline: 'export default () => new Response();' },
    route,
    ...more,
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

const cron = { cron: { schedule: '0 3 * * *' } };

/** Whether the function has lost its paths for clients. A note must say so. */
function isClosed(...objects: Fields[]): boolean {
  const compiler = createCompiler();
  compiler.update(objectsFromYaml(manifest(...objects)).map((object) => ({ type: 'upsert', object })));
  const rule = compiler.units().get('rule/FunctionSpec/default/refund/*')?.unit;
  const hasNoPaths = rule?.kind === 'rule' && rule.content.paths.length === 0;
  const findings = compiler.diagnostics().get('FunctionSpec/default/refund') ?? [];
  if (hasNoPaths) expect(findings.map(({ code }) => code)).toEqual(['FunctionNotPublic']);
  else expect(findings.map(({ code }) => code)).not.toContain('FunctionNotPublic');
  return hasNoPaths;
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
    ['an invalid filter', [server(), pipeline('app', { ...key, headers: 7 }, call)]],
    ['a pipeline whose call is invalid', [server(), pipeline('app', key, { ...call, name: 7 })]],
    ['a pipeline that is missing', [entry({ 'easegress.ingress.kubernetes.io/filters': 'Pipeline/login' })]],
  ])('does not lead around %s', (_, objects) => {
    expect(isClosed(refund(), ...objects)).toBe(true);
  });

  it('does not lead to a cron job', () => {
    expect(isClosed(refund({}, { triggers: [cron] }))).toBe(true);
  });

  it.each<[string, Fields[]]>([
    ['it is switched off', [refund({ visibility: 'none' }), ...guarded]],
    ['its path is written out', [refund({ path: '/fn/default/refund' }), ...guarded]],
    ['it has the same check', [refund({ pipelineRef: { name: 'login' } }), pipeline('login', key), ...guarded]],
    ['its callers are open too', [refund(), server(), pipeline('app', call), gateway(), route(), entry({})]],
    [
      'an invalid pipeline calls another function',
      [refund(), pipeline('app', { ...call, function: 'other', name: 7 })],
    ],
    ['a cron job has a route', [refund({ methods: ['POST'] }, { triggers: [cron] })]],
    ['a cron job also takes events', [refund({}, { invoke: 'cloudevent', triggers: [cron, { cloudEvents: {} }] })]],
  ])('is left alone if %s', (_, objects) => {
    expect(isClosed(...objects)).toBe(false);
  });
});
