// `npm run test:conformance`: every suite in turn, one line each: `http  155 of 160  bar 155  PASS  12 s`. Exits 1 when
// one is below its bar or could not be run, and installs what a suite needs.
//
//   npm run test:conformance -- [suite …] [--without SUITE] [--seed N] [--only PART] [--latency told]

import { parseArgs } from 'node:util';
import { abuse } from './abuse/run.ts';
import { autobahn } from './autobahn/run.ts';
import { cacheTests } from './cache-tests/run.ts';
import { grpcInterop, grpcInteropTls } from './grpc-interop/run.ts';
import { grpcWeb } from './grpc-web/run.ts';
import { h2spec, h2specTls } from './h2spec/run.ts';
import { http, httpJudges } from './http/run.ts';
import { http2Client } from './http2-client/run.ts';
import { fails, line, type Suite } from './suite.ts';
import { mqtt, mqttReference, mqttShared } from './mqtt/run.ts';
import { envoy } from './envoy/run.ts';
import { nginx } from './nginx/run.ts';
import { promtool } from './promtool/run.ts';
import { schemathesis } from './schemathesis/run.ts';
import { slowhttptest } from './slowhttptest/run.ts';
import { testssl } from './testssl/run.ts';
import { wycheproof } from './wycheproof/run.ts';

const suites: readonly Suite[] = [
  http,
  httpJudges,
  h2spec,
  h2specTls,
  autobahn,
  http2Client,
  grpcInterop,
  grpcInteropTls,
  grpcWeb,
  schemathesis,
  testssl,
  slowhttptest,
  promtool,
  wycheproof,
  cacheTests,
  nginx,
  envoy,
  mqtt,
  mqttShared,
  mqttReference,
  abuse,
];

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    seed: { type: 'string' },
    only: { type: 'string' },
    without: { type: 'string' },
    latency: { type: 'string', default: 'judged' },
  },
});
const seed = Number(values.seed ?? 1 + Math.floor(Math.random() * 1_000_000));
const latency = values.latency === 'told' ? 'told' : 'judged';
const unknown = positionals.filter((name) => !suites.some((suite) => suite.name === name));
if (unknown.length > 0) {
  console.error(`no suite is called ${unknown.join(', ')}; there are ${suites.map(({ name }) => name).join(', ')}`);
  process.exit(2);
}

let failed = 0;
console.log(`seed ${seed}`);
for (const suite of suites) {
  if (suite.name === values.without || (positionals.length > 0 && !positionals.includes(suite.name))) continue;
  const began = performance.now();
  const seconds = (): number => Math.round((performance.now() - began) / 1000);
  try {
    const result = await suite.run({ seed, only: values.only, latency });
    for (const failure of result.failures) console.log(`  ${failure}`);
    for (const note of result.notes ?? []) console.log(`  (${note})`);
    console.log(line(suite.name, result, seconds()));
    if (fails(result)) failed++;
  } catch (error) {
    failed++;
    console.log(`  ${error instanceof Error ? (error.stack ?? error.message) : String(error)}`);
    console.log(`${suite.name.padEnd(16)}  not run  FAIL  ${seconds()} s`);
  }
}
process.exit(failed === 0 ? 0 : 1);
