// The CPU cost of filters per request: one pipeline in this process, without sockets or a server. Each request has its
// own strings, as a parser would create them. The result is the minimum of several batches, because the machine is
// noisy.

import { createHmac } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { noNginxClass } from '#operator/dialects/ingress/nginx/annotations/options.ts';
import { pipelineOf } from '#operator/dialects/ingress/nginx/annotations/pipeline.ts';
import { translate } from '#operator/dialects/ingress/nginx/annotations/translate.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { filters } from '#test/support/fixtures/all-filters.ts';
import { FilterTemplate } from '#proxy/toolkit/template/http/template-run.ts';
import type { FilterDefinition } from '#proxy/pipeline/filter.ts';
import { preparePipeline } from '#proxy/pipeline/pipeline.ts';
import type { Upstream } from '#proxy/upstream/upstream.ts';
import {
  buildPipeline,
  pipelineText,
  scriptedFilter,
  testContext,
  TestDeps,
  testRequest,
} from '#test/support/harness/pipeline-deps.ts';
import { atMost, type Figure, type Limit, type PlainCost, shareOf } from '../figures.ts';
import { measureFilterMemory } from './filter-memory.ts';

const batch = 5000;
const batches = 12;
/**
 * Requests that are alive at once. With thousands, the collector would copy objects that are long dead in a real proxy.
 */
const inFlight = 100;
const secret = Buffer.from('a shared secret of 32 characters');
const validator = { kind: 'Validator', jwt: { algorithm: 'HS256', secret: secret.toString('hex') } };
/** Stands in for the servers, and responds before send() has returned. */
export const answering: Upstream = {
  name: 'upstream/answering',
  title: 'proxy#main',
  send(_, callbacks) {
    const headers = HeaderList.of(['Content-Type', 'text/plain'], ['Content-Length', '0'], ['Server', 'a']);
    callbacks.head({ status: 200, reason: 'OK', headers }, null);
    return { endpoint: '192.0.2.7:80', cancel() {} };
  },
};

const bundle = readFileSync(join(import.meta.dirname, '../../../proxy/filters/opa-filter/testdata/bundle.tar.gz'));
/** Looks the user up in the data of the policy. */
const policy = { kind: 'OPAFilter', includedHeaders: 'X-User', policy: { valueFrom: { file: 'bundle' } } };

const ownModule = join(import.meta.dirname, '../../../config/samples/filters/custom.ts');
const own = { kind: 'Custom', module: 'own.ts', spec: { oldest: 3 } };
const headerModule = join(import.meta.dirname, '../../../config/samples/cookbook/wasm/headers.wasm');
/** Reads a header and sets two. */
const wasm = { kind: 'WasmHost', code: 'headers.wasm', parameters: { headerName: 'X-From', headerValue: 'gateway' } };
const values = {
  'File/headers.wasm': readFileSync(headerModule, 'base64'),
  'File/bundle': bundle.toString('base64'),
  'File/own.ts': readFileSync(ownModule, 'base64'),
};

/** The filters of a typical route. */
const light = [
  { kind: 'Validator', headers: { 'X-Tenant': { values: ['a', 'b'] } } },
  { kind: 'RequestAdaptor', header: { set: { 'X-From': 'gateway' }, del: ['X-Debug'] } },
  { kind: 'CORSAdaptor', allowedOrigins: ['https://shop.example'] },
  {
    kind: 'RateLimiter',
    policies: [{ name: 'p', limitForPeriod: 1_000_000_000 }],
    defaultPolicyRef: 'p',
    urls: [{ url: { prefix: '/' } }],
  },
  { kind: 'Proxy', pools: [{}] },
];
const threeFields =
  'headers:\n  X-User: [{{ .req.Header.Get "X-User" }}]\nmethod: {{ .req.Method }}\nurl: {{ .req.URL.Path }}\n';

export async function measureFilters(plain: PlainCost): Promise<Figure[]> {
  const bearer = (user: number): [string, string] => ['Authorization', `Bearer ${token(user)}`];
  const someone = (i: number): [string, string] => ['X-User', `user${i}`];
  let user = 0;
  const costs: [what: string, percent: Limit, micros: number][] = [
    ['header check, adaptor, CORS, rate limiter and proxy', 17, await measure(light, () => ['X-Tenant', 'a'])],
    ['a new JWT with HS256', 42, await measure([validator], () => bearer(user++))],
    ['a JWT seen before', 8, await measure([validator], (i) => bearer(i % 500))],
    ['a template with three fields', 8, await measure([{ kind: rendering.schema.kind }], someone)],
    ['the defaults of the class nginx', 8, await measureAnnotations({}, true)],
    ['a decision of OPAFilter', { guard: 64 }, await measure([policy], () => ['X-User', 'ada'])],
    ['a custom filter of ten lines', 3, await measure([own], () => ['User-Agent', 'shop-app/4'])],
    ['a WebAssembly filter that reads a header and sets two', 14, await measure([wasm], someone)],
  ];
  return [
    ...costs.map(([what, percent, micros]) => shareOf(what, micros, plain, percent)),
    atMost('10,000 routes with ten filters each', 200, await measureFilterMemory(), ' MB'),
  ];
}

/** Compared with a plain Ingress. */
async function measureAnnotations(annotations: Record<string, string>, isNginxClass: boolean): Promise<number> {
  const { route } = translate(annotations, { options: noNginxClass, isNginxClass });
  const place = { pattern: '/data(/|$)(.*)', variables: {}, matched: true, pools: { proxy: {} } };
  const specs = pipelineOf(route, place)['filters'] as Spec[];
  const [annotated, plain] = [
    await measure(specs, () => ['Accept', '*/*']),
    await measure(specs.slice(-1), () => ['Accept', '*/*']),
  ];
  return annotated - plain;
}

/** Only renders, because each filter uses the text differently. */
const rendering: FilterDefinition = {
  ...scriptedFilter({}),
  create(_, scope) {
    const template = new FilterTemplate(threeFields, { keepsResponse: false }, scope);
    return { handle: (ctx) => template.run(ctx, () => '') };
  },
};

type Spec = Readonly<Record<string, unknown>> & { readonly kind: string };

async function measure(
  specs: readonly Spec[],
  field: (i: number) => readonly [name: string, value: string],
): Promise<number> {
  const deps = new TestDeps(...filters.values(), rendering);
  deps.upstreams.set(answering.name, answering);
  const built = specs.map(({ kind, name: _name, ...spec }, i) => {
    const schema = deps.filters.get(kind)?.schema.spec;
    const upstreams = 'pools' in spec ? { 'pools[0]': answering.name } : {};
    return { name: `f${i}`, kind, spec: schema?.parse(spec) as Record<string, unknown>, upstreams, values };
  });
  const pipeline = await preparePipeline(pipelineText({ filters: built }), deps);
  const empty = buildPipeline(pipelineText({}), deps);
  const runFrom = (through: typeof pipeline, first: number): number => {
    const contexts = Array.from({ length: inFlight }, (_, offset) => {
      const i = first + offset;
      const [name, value] = field(i);
      // Cut out of a head, so that its hash is not known yet.
      const head = Buffer.from(`GET /orders/${i} HTTP/1.1\r\n${name}: ${value}\r\n`, 'latin1').toString('latin1');
      const headers = HeaderList.of(
        ['Host', 'a.test'],
        ['Origin', 'https://shop.example'],
        [name, head.slice(-2 - value.length, -2)],
      );
      return testContext(testRequest(`/data?order=${i}`, { headers }));
    });
    let passed = 0;
    const began = process.cpuUsage();
    for (const ctx of contexts) {
      through.run(ctx, (end) => (passed += end === 'passed' ? 1 : 0));
      if (ctx.answer !== null) ctx.runResponseHooks(ctx.answer);
    }
    const { user, system } = process.cpuUsage(began);
    if (passed !== inFlight) throw new Error(`${inFlight - passed} of ${inFlight} requests did not pass`);
    return user + system;
  };
  const run = (through: typeof pipeline): number => {
    let micros = 0;
    for (let first = 0; first < batch; first += inFlight) micros += runFrom(through, first);
    return micros / batch;
  };
  const least = (through: typeof pipeline): number => Math.min(...Array.from({ length: batches }, () => run(through)));
  return least(pipeline) - least(empty);
}

function token(user: number): string {
  const part = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url');
  const claims = {
    sub: `user${user}`,
    iss: 'https://login.example',
    aud: 'orders',
    exp: 4_000_000_000,
    roles: ['a', 'b'],
  };
  const signed = `${part({ alg: 'HS256', typ: 'JWT', kid: 'k1' })}.${part(claims)}`;
  return `${signed}.${createHmac('sha256', secret).update(signed).digest('base64url')}`;
}
