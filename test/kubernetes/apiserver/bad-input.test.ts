// Common mistakes, applied to a real API server without the webhook. Either the types, bounds and rules of the CRD
// refuse the object, or it is accepted and its condition explains why it is not served, with field and remedy.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { ApiError } from '#operator/kubernetes/client/client.ts';
import { Gateway } from '#test/support/kubernetes/cluster-gateway.ts';
import { conditionOf, conditionsOf, type WrittenCondition } from '#test/support/kubernetes/written-status.ts';
import { until } from '#test/support/until.ts';

type Fields = Readonly<Record<string, unknown>>;
/** The verdict is `refused` or `Type Reason`, followed by words that the message must contain. */
type Case = [title: string, spec: Fields, verdict: string, ...words: string[]];

const mock = { name: 'm', kind: 'Mock', rules: [{ match: {}, code: 200 }] };
const base64 = Buffer.from('no certificate').toString('base64');
const web = (fields: Fields): Fields => ({ port: 8080, ...fields });
const rule = (fields: Fields, path: Fields = { backend: 'p' }): Fields =>
  web({ rules: [{ host: 'a.test', ...fields, paths: [path] }] });
const proxy = (pool: Fields, more: Fields = {}): Fields => ({
  filters: [{ name: 'x', kind: 'Proxy', pools: [pool], ...more }],
});
const many = <T>(count: number, make: (index: number) => T): T[] => Array.from({ length: count }, (_, i) => make(i));

const cases: Readonly<Record<string, readonly Case[]>> = {
  HTTPServer: [
    ['no port', { rules: [] }, 'refused', 'spec.port'],
    ['a port that is a text', { port: '80' }, 'refused', 'spec.port'],
    ['a port beyond all ports', { port: 65_536 }, 'refused', 'spec.port', '65535'],
    ['rules that are none', web({ rules: 'all' }), 'refused', 'spec.rules'],
    ['too many rules', web({ rules: many(1001, () => ({})) }), 'refused', 'at most 1000'],
    ['too many paths', web({ rules: [{ paths: many(2001, () => ({})) }] }), 'refused', 'at most 2000'],
    ['a host that is too long', rule({ host: 'a'.repeat(254) }), 'refused', 'rules[0].host'],
    ['a method that there is not', rule({}, { methods: ['FETCH'], backend: 'p' }), 'refused', 'Unsupported value'],
    ['a router that there is not', web({ routerKind: 'Tree' }), 'refused', 'routerKind'],
    ['a field without a value', web({ keepAliveTimeout: null }), 'refused', 'keepAliveTimeout'],
    ['a certificate without its key', web({ https: true, certBase64: base64 }), 'refused', 'set both'],
    ['a client CA without TLS', web({ caCertBase64: base64 }), 'refused', 'https: true'],
    ['certificates by name without TLS', web({ certificateRefs: [{ name: 'a' }] }), 'refused', 'https: true'],
    ['a certificate by no name', web({ https: true, certificateRefs: [{}] }), 'refused', 'certificateRefs[0].name'],
    [
      'TLS versions in the wrong order',
      web({ https: true, tls: { minVersion: 'TLSv1.3', maxVersion: 'TLSv1.2' } }),
      'refused',
      'higher than',
    ],
    [
      'misspelt rules',
      web({ ruels: [{ host: 'a.test' }] }),
      'Accepted UnknownProtectingField',
      'spec.ruels',
      '`rules`',
    ],
    ['misspelt TLS', web({ htps: true }), 'Accepted UnknownProtectingField', 'spec.htps', '`https`'],
    ['a misspelt field', web({ keepAlife: true }), 'Accepted AcceptedWithWarnings', 'spec.keepAlife', '`keepAlive`'],
    ['TLS on a port without', web({ https: true }), 'Accepted PortSettingConflict', 'spec.https', 'the fleet'],
    [
      'a certificate that is none',
      web({ https: true, certBase64: base64, keyBase64: base64 }),
      'Accepted CertificateInvalid',
      'spec.certBase64',
    ],
    ['autoCert', web({ autoCert: true }), 'Accepted InvalidField', 'spec.autoCert'],
    ['a duration that is none', web({ keepAliveTimeout: 'long' }), 'Accepted InvalidField', '`500ms`'],
    ['a host with two stars', rule({ host: '*.*.test' }), 'Accepted InvalidField', 'rules[0].host'],
    ['an expression that is none', rule({ hostRegexp: '(' }), 'Accepted InvalidField', 'hostRegexp', 'RE2'],
    ['a path without a slash', rule({}, { path: 'a', backend: 'p' }), 'Accepted InvalidField', 'starts with `/`'],
    ['no backend', rule({}, { path: '/' }), 'Accepted BackendMissing', 'paths[0]'],
    ['an address list that is none', rule({ ipFilter: { allowIPs: ['x'] } }), 'Accepted InvalidField', 'allowIPs[0]'],
    ['a port of nobody', web({ port: 8081 }), 'Programmed PortNotExposed', 'port: 8081', 'proxy.ports'],
    ['another setting than the port has', web({ maxConnections: 7 }), 'Accepted PortSettingConflict', 'the fleet'],
    ['a pipeline that there is not', rule({}, { backend: 'none' }), 'ResolvedRefs PipelineNotFound', 'none'],
    ['a global filter that there is not', web({ globalFilter: 'none' }), 'ResolvedRefs GlobalFilterNotFound', 'none'],
    [
      'a Secret that there is not',
      web({ port: 8443, https: true, certificateRefs: [{ name: 'none' }] }),
      'ResolvedRefs SecretNotFound',
      'certificateRefs[0]',
    ],
    [
      "another namespace's Secret",
      web({ port: 8443, https: true, certificateRefs: [{ name: 'a', namespace: 'kube-system' }] }),
      'ResolvedRefs CrossNamespaceReference',
      'watchNamespaces',
    ],
  ],
  Pipeline: [
    ['no filters', {}, 'refused', 'spec.filters'],
    ['an empty list of filters', { filters: [] }, 'refused', 'at least 1'],
    ['a filter without a name', { filters: [{ kind: 'Mock' }] }, 'refused', 'name'],
    ['two filters of one name', { filters: [mock, mock] }, 'refused', 'duplicate entries'],
    ['a filter of no kind', { filters: [{ name: 'm' }] }, 'refused', 'either `kind`'],
    [
      'a filter and a reference',
      { filters: [{ ...mock, filterRef: { name: 'f' } }] },
      'refused',
      'either `kind` with its fields, or `filterRef`',
    ],
    ['too many filters', { filters: many(129, (i) => ({ ...mock, name: `m${i}` })) }, 'refused', 'at most 128'],
    ['a flow that is none', { filters: [mock], flow: 'm' }, 'refused', 'spec.flow'],
    ['a kind that there is not', { filters: [{ name: 'm', kind: 'Mokc' }] }, 'Accepted UnknownFilterKind', '`Mock`'],
    [
      'a wrong field of a filter',
      { filters: [{ ...mock, rules: [{ code: 9 }] }] },
      'Accepted InvalidField',
      'rules[0]',
    ],
    ['a flow of unknown nodes', { filters: [mock], flow: [{ filter: 'x' }] }, 'Accepted UnknownFlowFilter', 'flow[0]'],
    [
      'a jump on no result',
      { filters: [mock], flow: [{ filter: 'm', jumpIf: { none: 'END' } }] },
      'Accepted UnknownResult',
      'none',
    ],
    [
      'a Filter that there is not',
      { filters: [{ name: 'f', filterRef: { name: 'no' } }] },
      'ResolvedRefs FilterRefNotFound',
    ],
    ['a pool of nobody', proxy({}), 'Accepted InvalidPool', 'pools[0]'],
    ['a URL that is none', proxy({ servers: [{ url: 'ftp://a' }] }), 'Accepted InvalidField', 'servers[0].url'],
    ['a Service that there is not', proxy({ service: { name: 'no', port: 80 } }), 'ResolvedRefs ServiceNotFound', 'no'],
    [
      'a port that a Service has not',
      proxy({ service: { name: 'shop', port: 81 } }),
      'ResolvedRefs ServicePortNotFound',
      'it has 80',
    ],
    [
      'a Service that is a name',
      proxy({ service: { name: 'outside', port: 80 } }),
      'ResolvedRefs ServiceNotFound',
      'ExternalName',
    ],
    [
      "another namespace's Service",
      proxy({ service: { name: 'kubernetes', port: 443, namespace: 'default' } }),
      'ResolvedRefs CrossNamespaceReference',
      'service.namespace',
    ],
    [
      'a policy that there is not',
      proxy({ servers: [{ url: 'http://a.test' }], retryPolicy: 'again' }),
      'Accepted UnknownPolicy',
      'again',
    ],
  ],
  Filter: [
    ['no kind', {}, 'refused', 'spec.kind'],
    ['a kind that is no text', { kind: 5 }, 'refused', 'spec.kind'],
    ['a kind that there is not', { kind: 'Nothing' }, 'Accepted UnknownFilterKind', 'Nothing'],
    ['a wrong field', { kind: 'Mock', rules: 'all' }, 'refused', 'rules'],
    ['a wrong field of its own', { kind: 'Mock', rules: [{ match: {}, code: 9 }] }, 'Accepted InvalidField', 'code'],
  ],
  GlobalFilter: [
    ['no pipeline', {}, 'refused', 'beforePipeline'],
    ['a pipeline without filters', { beforePipeline: {} }, 'refused', 'filters'],
    [
      'a filter of an unknown kind',
      { beforePipeline: { filters: [{ name: 'x', kind: 'X' }] } },
      'Accepted UnknownFilterKind',
      'beforePipeline.filters[0]',
    ],
    [
      'a misspelt protection',
      { beforePipelin: { filters: [mock] }, afterPipeline: { filters: [mock] } },
      'Accepted UnknownProtectingField',
      'beforePipelin',
    ],
  ],
};

let gateway: Gateway;
/** Key: `kind title`. How the API server refused the object, or null. */
const answers = new Map<string, string | null>();

function nameOf(title: string): string {
  return title.toLowerCase().replace(/[^a-z0-9]+/g, '-');
}

/** Replaces the ports in the table with those of the fleet. */
function placed(spec: Fields): Fields {
  const ports = new Map<unknown, number>([
    [8080, gateway.port],
    [8443, gateway.tlsPort],
  ]);
  return { ...spec, ...(ports.has(spec['port']) ? { port: ports.get(spec['port']) } : {}) };
}

beforeAll(async () => {
  gateway = await Gateway.create();
  const { namespace } = gateway;
  await namespace.put('Pipeline', 'p', { filters: [mock] });
  for (const [name, spec] of [
    ['shop', { ports: [{ port: 80 }] }],
    ['outside', { type: 'ExternalName', externalName: 'a.test', ports: [{ port: 80 }] }],
  ] as const) {
    await namespace.apply({ apiVersion: 'v1', kind: 'Service', metadata: { name }, spec });
  }
  for (const [kind, list] of Object.entries(cases)) {
    for (const [title, spec] of list) {
      const put = namespace.put(kind, nameOf(title), placed(spec));
      answers.set(`${kind} ${title}`, await put.then(() => null, reported));
    }
  }
  await gateway.fleet.startOperator();
});

function reported(error: unknown): string {
  if (error instanceof ApiError) return error.message;
  throw error;
}

afterAll(() => gateway[Symbol.asyncDispose]());

async function conditions(kind: string, title: string): Promise<readonly WrittenCondition[]> {
  let found: readonly WrittenCondition[] = [];
  await until(`${kind} ${title} has conditions`, async () => {
    found = conditionsOf(await gateway.namespace.get(kind, nameOf(title)));
    return ['Accepted', 'ResolvedRefs', 'Programmed'].every((type) => found.some((one) => one.type === type));
  });
  return found;
}

describe.each(Object.keys(cases))('bad input for %s', (kind) => {
  it.each(cases[kind] ?? [])('%s', async (title, _spec, verdict, ...words) => {
    const refusal = answers.get(`${kind} ${title}`);
    if (verdict === 'refused') {
      expect(refusal).not.toBeNull();
      for (const word of words) expect(refusal).toContain(word);
      return;
    }
    expect(refusal).toBeNull();
    const [type = '', reason = ''] = verdict.split(' ');
    const all = await conditions(kind, title);
    const one = all.find((condition) => condition.type === type);
    expect(one, JSON.stringify(all, null, 1)).toMatchObject({
      reason,
      status: reason === 'AcceptedWithWarnings' ? 'True' : 'False',
    });
    for (const word of words) expect(one?.message).toContain(word);
  });
});

describe('an operator that was given all of this bad input', () => {
  it('still serves the valid objects', async () => {
    const right = rule({ host: 'right.test' });
    await gateway.namespace.put('HTTPServer', 'right', placed(right));
    await until('it is accepted', async () => {
      const object = await gateway.namespace.get('HTTPServer', 'right');
      return conditionOf(object, 'Accepted')?.status === 'True';
    });
  });
});
