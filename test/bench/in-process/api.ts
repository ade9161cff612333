// The CPU cost of ConsumerAuth and OpenAPIValidator, without sockets. EASEGRESS_OPENAPI names a document whose loading is
// timed too, such as GitHub's from the package @octokit/openapi.

import { readFileSync } from 'node:fs';
import { readApi } from '#operator/features/openapi/compile/read-api.ts';
import { keyDigest } from '#proxy/common/contract/units/consumers-unit.ts';
import { consumerAuth } from '#proxy/filters/consumer-auth/filter.ts';
import { openApiValidator } from '#proxy/filters/open-api-validator/filter.ts';
import { processNow } from '#proxy/pipeline/clock.ts';
import { ConsumerDirectory } from '#proxy/pipeline/consumer-directory.ts';
import type { FilterDefinition, PipelineRequest } from '#proxy/pipeline/filter.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { BudgetTable } from '#proxy/limits/usage/budget-table.ts';
import {
  buildPipeline,
  pipelineText,
  testContext,
  TestDeps,
  testRequest,
} from '#test/support/harness/pipeline-deps.ts';
import { atMost, type Figure, noted, type PlainCost, shareOf } from '../figures.ts';

const keys = Array.from({ length: 10_000 }, (_, n) => `eg_${String(n).padStart(48, '0')}`);
const inFlight = 100;

export function measureApiFilters(plain: PlainCost): Figure[] {
  const file = process.env['EASEGRESS_OPENAPI'];
  const loading = file === undefined ? [] : measureLoading(file);
  // The document of the schemathesis suite, with room for more lines.
  const shop = readFileSync(new URL('../../conformance/schemathesis/openapi.yaml', import.meta.url), 'utf8').replaceAll(
    'maxItems: 3',
    'maxItems: 99',
  );
  const withKey = (key: string) => testRequest('/', { headers: HeaderList.of(['Host', 'a.test'], ['X-Api-Key', key]) });
  const validator = build(openApiValidator, { document: rulesOf(shop) });
  const directory = new ConsumerDirectory('default');
  directory.add({
    plans: [{ name: 'pro', rate: { requests: 1e6, periodMs: 1000 }, quota: { month: 1e9 } }],
    consumers: keys.map((key, n) => ({
      name: `c${n}`,
      rank: '',
      plan: 'pro',
      keys: [{ digest: keyDigest(key) }],
      identities: [],
    })),
  });
  return [
    shareOf(
      'ConsumerAuth with 10,000 active consumers, a rate and a quota',
      cost(build(consumerAuth, {}, directory), withKey),
      plain,
      15,
    ),
    ...[10, 45].map((lines) =>
      shareOf(`validating an order of 2 KB with ${lines} lines`, cost(validator, orderOf(lines)), plain, 100),
    ),
    ...loading,
  ];
}

/** The cost depends on the number of values. Each line has three, one of them with a pattern. A comment fills the rest. */
function orderOf(length: number): () => PipelineRequest {
  const lines = Array.from({ length }, (_, n) => ({ sku: `AB-${1000 + n}`, count: 2, note: 'gift' }));
  const order = { email: 'ada@example.com', due: '2030-01-01T10:00:00Z', lines, comment: '' };
  const body = Buffer.from(
    JSON.stringify({ ...order, comment: ''.padEnd(2048 - JSON.stringify(order).length, 'Ring twice. ') }),
  );
  return () =>
    testRequest('/orders', {
      method: 'POST',
      headers: HeaderList.of(['Content-Type', 'application/json']),
      body: new BufferBody(body),
    });
}

function measureLoading(file: string): Figure[] {
  const began = performance.now();
  const document = rulesOf(readFileSync(file, 'utf8'));
  const compiled = performance.now();
  build(openApiValidator, { document });
  const built = performance.now();
  return [
    atMost('loading the OpenAPI document', 2000, built - began, ' ms'),
    noted('of that, in a data thread', built - compiled, ' ms'),
  ];
}

function rulesOf(text: string): string {
  const api = readApi(text, { skipUnsupportedPatterns: true });
  if ('fault' in api) throw new Error(api.fault);
  return JSON.stringify(api.rules);
}

function build(definition: FilterDefinition, fields: object, directory = new ConsumerDirectory('')): PipelineInstance {
  const { kind, spec } = definition.schema;
  const deps = Object.assign(new TestDeps(definition), { now: processNow, consumers: () => directory });
  new BudgetTable('usage', deps.shared, processNow).countAlone();
  return buildPipeline(
    pipelineText({ filters: [{ name: 'it', kind, spec: spec.parse(fields), consumers: 'all' }] }),
    deps,
  );
}

/** Microseconds for each request, in the best of several rounds over all keys. */
function cost(pipeline: PipelineInstance, requestOf: (key: string) => PipelineRequest): number {
  const round = (): number => {
    let [micros, passed] = [0, 0];
    const count = (end: string): void => void (passed += Number(end === 'passed'));
    for (let first = 0; first < keys.length; first += inFlight) {
      const contexts = keys.slice(first, first + inFlight).map((key) => testContext(requestOf(key)));
      const began = process.cpuUsage();
      for (const ctx of contexts) {
        pipeline.run(ctx, count);
        ctx.runResponseHooks({ status: 200, reason: '', headers: new HeaderList(), body: null });
        ctx.runDoneHooks();
      }
      const { user, system } = process.cpuUsage(began);
      micros += user + system;
    }
    if (passed !== keys.length) throw new Error(`only ${passed} requests passed`);
    return micros / keys.length;
  };
  return Math.min(...Array.from({ length: 5 }, round));
}
