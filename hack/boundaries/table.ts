// Import rules, one row per room. A file's room is its longest path prefix that has a row. Unlisted imports are
// refused. `node:` packages are allowed unless a row sets `nodeFree`. Tests may import anything.

export interface Room {
  /** Other rooms whose files this room may import. */
  readonly rooms: readonly string[];
  /** npm packages. Each library is imported through one place. */
  readonly packages?: readonly string[];
  /** Neither `node:` modules nor clocks, randomness or the process. */
  readonly pure?: boolean;
}

const contract = ['proxy/contract', 'proxy/primitives'];
const observed = ['proxy/exchange', 'proxy/pipeline', 'proxy/process', ...contract];
const outbound = ['proxy/upstream/connect-policy.ts', 'proxy/upstream/outbound.ts'];
const filterSchemas = ['proxy/filters/schemas.ts'];

export const rooms: Readonly<Record<string, Room>> = {
  'proxy/primitives': { rooms: [], packages: ['zod'] },
  'proxy/primitives/regexp.ts': { rooms: ['proxy/primitives'], packages: ['re2js'] },
  'proxy/primitives/crypto': { rooms: [] },
  'proxy/primitives/recent-texts.ts': { rooms: [], packages: ['lru-cache'] },
  'proxy/exchange': { rooms: [] },
  // Go's text/template. It works on plain values and does not depend on HTTP or pipelines.
  'proxy/template': { rooms: ['proxy/primitives'] },
  'proxy/template/yaml.ts': { rooms: ['proxy/template'], packages: ['js-yaml'] },
  // Verification of stored passwords and JSON Web Tokens. Neither depends on HTTP.
  'proxy/passwords': { rooms: [] },
  'proxy/passwords/password-hash.ts': { rooms: ['proxy/passwords'], packages: ['bcryptjs'] },
  'proxy/jwt': { rooms: [] },
  // WebAssembly modules that others have written.
  'proxy/wasm': { rooms: [] },
  // Keys and values that all threads and proxies share for a filter.
  'proxy/shared-data': { rooms: contract, packages: ['zod'] },
  'proxy/contract': { rooms: ['proxy/primitives'], packages: ['zod'] },
  // Code that all versions of HTTP share, and socket handling.
  'proxy/http': { rooms: ['proxy/exchange', 'proxy/primitives'] },
  'proxy/http1': { rooms: ['proxy/exchange', 'proxy/http', 'proxy/primitives'] },
  'proxy/http2': { rooms: ['proxy/exchange', 'proxy/http', 'proxy/primitives'] },
  'proxy/listeners': { rooms: ['proxy/exchange', 'proxy/http', 'proxy/http1', 'proxy/http2', ...contract] },
  // Counts requests for rate limits, in one proxy and over all of them.
  'proxy/limits': { rooms: ['proxy/exchange', ...contract] },
  'proxy/router': { rooms: ['proxy/exchange', ...contract] },
  'proxy/pipeline': {
    rooms: [
      'proxy/cache/store.ts',
      'proxy/exchange',
      'proxy/upstream/outbound.ts',
      'proxy/upstream/upstream.ts',
      ...contract,
    ],
    packages: ['zod'],
  },
  'proxy/upstream': {
    rooms: [
      'proxy/exchange',
      'proxy/http',
      'proxy/http1',
      'proxy/http2',
      'proxy/limits',
      'proxy/threads/thread-messages.ts',
      ...contract,
    ],
  },
  'proxy/compression': { rooms: ['proxy/exchange', 'proxy/pipeline/content-fields.ts'] },
  // The HTTP cache: its rules, and the store that the threads of a proxy share.
  'proxy/cache': {
    rooms: [
      'proxy/exchange',
      'proxy/filters/memory-cache-schema.ts',
      'proxy/pipeline',
      'proxy/upstream/logins.ts',
      'proxy/upstream/upstream.ts',
      ...contract,
    ],
    packages: ['lru-cache'],
  },
  // Texts with variables of a request, such as `$uri`.
  'proxy/variables': { rooms: ['proxy/exchange', 'proxy/pipeline/filter.ts', 'proxy/primitives'] },
  // A filter may import its own folder, the shared matcher and contract types.
  'proxy/filters': {
    rooms: [
      'proxy/cache',
      'proxy/compression',
      'proxy/exchange',
      'proxy/jwt',
      'proxy/limits',
      'proxy/passwords',
      'proxy/pipeline',
      'proxy/template',
      'proxy/upstream/discard.ts',
      'proxy/upstream/upstream.ts',
      'proxy/variables',
      ...contract,
    ],
    packages: ['zod'],
  },
  'proxy/filters/validator/directory.ts': {
    rooms: ['proxy/filters/validator', 'proxy/pipeline', 'proxy/primitives'],
    packages: ['ldapts'],
  },
  'proxy/filters/kafka/producer.ts': {
    rooms: ['proxy/filters/kafka', 'proxy/pipeline'],
    packages: ['@platformatic/kafka'],
  },
  'proxy/filters/oidc-adaptor/provider.ts': {
    rooms: ['proxy/filters/oidc-adaptor', 'proxy/pipeline', 'proxy/primitives'],
    packages: ['openid-client'],
  },
  'proxy/filters/opa-filter/policy.ts': {
    rooms: ['proxy/filters/opa-filter', 'proxy/wasm'],
    packages: ['@open-policy-agent/opa-wasm'],
  },
  'proxy/filters/wasm-host': {
    rooms: [
      'proxy/exchange',
      'proxy/filters/header-schema.ts',
      'proxy/filters/url-text.ts',
      'proxy/pipeline',
      'proxy/shared-data',
      'proxy/wasm',
      ...contract,
    ],
    packages: ['zod'],
  },
  // One request: from the router through its pipeline to the response.
  'proxy/requests': {
    rooms: [
      'proxy/exchange',
      'proxy/listeners/figures.ts',
      'proxy/pipeline',
      'proxy/records',
      'proxy/router',
      'proxy/tracing',
      ...contract,
    ],
  },
  // Trace headers, sampling and spans.
  'proxy/tracing': {
    rooms: [...observed, 'proxy/otlp', 'proxy/records/record.ts', 'proxy/router', ...outbound],
    packages: ['api', 'otlp-transformer', 'resources', 'sdk-trace'].map((name) => `@opentelemetry/${name}`),
  },
  // Sends spans and log records to collectors.
  'proxy/otlp': { rooms: ['proxy/upstream/outbound.ts', ...contract] },
  // Rates, percentiles and history of the traffic, for the question `traffic`.
  'proxy/figures': {
    rooms: ['proxy/exchange', 'proxy/pipeline', 'proxy/process', 'proxy/records/record.ts', ...contract],
  },
  // Access log and request metrics.
  'proxy/records': { rooms: ['proxy/exchange', 'proxy/otlp', 'proxy/pipeline', 'proxy/process', ...contract] },
  'proxy/records/access-log-otlp.ts': {
    rooms: ['proxy/records'],
    packages: ['@opentelemetry/otlp-transformer', '@opentelemetry/resources'],
  },
  'proxy/records/access-log-settings.ts': { rooms: ['proxy/process', 'proxy/records', ...contract], packages: ['zod'] },
  // The last failures and the live sample of requests, for the console.
  'proxy/sample': { rooms: ['proxy/exchange', 'proxy/process/metrics.ts', 'proxy/records/record.ts', ...contract] },
  // Data threads, their messages to and from the main thread, and their shared memory.
  'proxy/threads': {
    rooms: [
      'proxy/cache/memory.ts',
      'proxy/exchange',
      'proxy/limits',
      'proxy/listeners',
      'proxy/pipeline/clock.ts',
      'proxy/process',
      'proxy/sources/unit-blocks.ts',
      ...contract,
    ],
  },
  // Builds units into the objects that a data thread serves requests with.
  'proxy/data-plane': {
    rooms: [
      'proxy/cache',
      'proxy/exchange',
      'proxy/figures',
      'proxy/filters/index.ts',
      'proxy/http',
      'proxy/listeners',
      'proxy/otlp',
      'proxy/pipeline',
      'proxy/process',
      'proxy/records',
      'proxy/requests',
      'proxy/router',
      'proxy/sample',
      'proxy/threads',
      'proxy/tracing',
      'proxy/upstream',
      ...contract,
    ],
  },
  // The main thread of a proxy: takes changes, plans them, and has the data threads carry them out.
  'proxy/runtime': {
    rooms: [
      'proxy/cache/manager.ts',
      'proxy/data-plane',
      'proxy/exchange',
      'proxy/filters/index.ts',
      'proxy/http',
      'proxy/limits',
      'proxy/listeners',
      'proxy/pipeline/clock.ts',
      'proxy/process',
      'proxy/records',
      'proxy/shared-data',
      'proxy/sources/disk.ts',
      'proxy/sources/source.ts',
      'proxy/sources/unit-blocks.ts',
      'proxy/threads',
      'proxy/upstream',
      ...contract,
    ],
  },
  // The process that runs inline functions. Its workers get their code as text, and can only import types from elsewhere.
  'proxy/runner': {
    rooms: [
      'proxy/exchange',
      'proxy/http/limits.ts',
      'proxy/listeners/listener.ts',
      'proxy/process',
      'proxy/settings.ts',
      'proxy/sources',
      'proxy/upstream/connect-policy.ts',
      'proxy/upstream/outbound.ts',
      ...contract,
    ],
    packages: ['zod'],
  },
  'proxy/sources': { rooms: ['proxy/process', ...contract], packages: ['zod'] },
  'proxy/process': { rooms: ['proxy/primitives', 'package.json'], packages: ['fastify', 'pino', 'prom-client', 'zod'] },
  'proxy/main.ts': { rooms: ['proxy'] },
  'proxy/settings.ts': {
    rooms: ['proxy/primitives', 'proxy/process', 'proxy/records/access-log-settings.ts', 'proxy/tracing-settings.ts'],
    packages: ['zod'],
  },
  'proxy/tracing-settings.ts': { rooms: ['proxy/process', ...contract], packages: ['zod'] },

  // Translates annotations of ingress-nginx into fields of our own pipelines.
  'operator/nginx': {
    rooms: ['proxy/variables/text.ts', 'proxy/passwords/password-hash.ts', ...filterSchemas, ...contract],
    pure: true,
  },
  // Translates the Ingresses of Knative into rules and weighted backends.
  'operator/knative': { rooms: ['operator/resources', ...contract], pure: true },
  'operator/resources': {
    rooms: ['operator/nginx', 'proxy/primitives', 'proxy/contract', ...filterSchemas],
    packages: ['zod'],
  },
  'operator/resources/cron-schedule.ts': { rooms: [], packages: ['croner'] },
  'operator/resources/function-code.ts': { rooms: ['proxy/primitives'], packages: ['@babel/parser', 'lru-cache'] },
  'operator/kubernetes': { rooms: ['operator/resources', 'proxy/process', ...contract] },
  'operator/kubernetes/kubeconfig.ts': {
    rooms: ['operator/kubernetes', 'operator/sources/text.ts', 'operator/sources/yaml.ts'],
  },
  'operator/sources': { rooms: ['operator/resources', ...contract] },
  'operator/sources/kubernetes.ts': {
    rooms: [
      'operator/nginx/options.ts',
      'operator/sources',
      'operator/kubernetes',
      'operator/resources',
      'proxy/process',
      ...contract,
    ],
  },
  'operator/sources/yaml.ts': {
    rooms: ['operator/sources/yaml-reasons.ts', 'operator/resources', ...contract],
    packages: ['js-yaml'],
  },
  'operator/sources/watch-metrics.ts': { rooms: ['operator/sources', 'operator/kubernetes', 'proxy/process'] },
  'operator/store': { rooms: ['operator/resources', 'operator/sources/object-event.ts', ...contract] },
  'operator/compile': {
    rooms: [
      'operator/knative',
      'operator/nginx',
      'operator/resources',
      'operator/store',
      ...filterSchemas,
      ...contract,
    ],
    packages: ['zod'],
    pure: true,
  },
  'operator/status': { rooms: ['operator/resources', 'operator/store', 'operator/compile/result.ts', ...contract] },
  'operator/status/writing/knative-status.ts': {
    rooms: ['operator/knative/options.ts', 'operator/status', ...contract],
    packages: ['zod'],
  },
  'operator/status/writing': {
    rooms: [
      'operator/knative/options.ts',
      'operator/nginx/options.ts',
      'operator/status',
      'operator/store',
      'operator/kubernetes',
      'operator/resources',
      'operator/compile/result.ts',
      'proxy/process',
      ...contract,
    ],
  },
  'operator/status/conditions.ts': {
    rooms: ['operator/status', 'operator/resources', 'operator/compile/result.ts', ...contract],
    pure: true,
  },
  // Revisions, workloads, scaling, cron triggers and status of functions.
  'operator/functions': {
    rooms: [
      'operator/compile',
      'operator/kubernetes',
      'operator/resources',
      'operator/sources/object-event.ts',
      'operator/status',
      'operator/status/writing/write-queue.ts',
      'operator/store',
      'proxy/process',
      ...contract,
    ],
  },
  'operator/publish': {
    rooms: ['operator/compile/result.ts', 'operator/status/acks.ts', 'proxy/process', ...contract],
    packages: ['zod'],
  },
  'operator/admission': {
    rooms: [
      'operator/nginx/options.ts',
      'operator/compile',
      'operator/kubernetes',
      'operator/resources',
      'operator/sources/documents.ts',
      'operator/status/conditions.ts',
      'operator/status/print.ts',
      'proxy/process',
      ...contract,
    ],
    packages: ['fastify', 'zod'],
  },
  // Figures of the traffic, merged over all proxies.
  'operator/figures': { rooms: ['operator/compile/result.ts', 'operator/publish', ...contract] },
  // What `easegress top` shows, and the status of objects in Easegress's format.
  'operator/top': {
    rooms: [
      'operator/compile/result.ts',
      'operator/figures',
      'operator/publish',
      'operator/resources',
      'operator/status',
      'operator/store',
      ...contract,
    ],
    packages: ['zod'],
  },
  'operator/purge': {
    rooms: [
      'operator/compile/result.ts',
      'operator/kubernetes',
      'operator/publish',
      'operator/resources',
      'operator/settings',
      'operator/status/writing/event-body.ts',
      'operator/store',
      'proxy/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  // Explains a request, and collects failures and samples from proxies.
  'operator/why': {
    rooms: [
      'operator/status/status.ts',
      'operator/commands',
      'operator/compile',
      'operator/publish/ask-fleet.ts',
      'operator/resources',
      ...contract,
    ],
  },
  'operator/why/router.ts': { rooms: ['operator/commands', 'proxy/data-plane/explain.ts'] },
  'operator/commands': {
    rooms: [
      'operator/console',
      'operator/nginx',
      'operator/purge/messages.ts',
      'operator/top',
      'operator/compile',
      'operator/settings',
      'operator/kubernetes',
      'operator/resources',
      'operator/sources',
      'operator/status',
      'operator/store',
      'proxy/process',
      ...filterSchemas,
      ...contract,
    ],
    packages: ['zod'],
  },
  // The filter that it writes imports the package.
  'operator/commands/new-filter.ts': { rooms: [], packages: ['easegress'] },
  // The API server verifies the identity of proxies and replicas.
  'operator/publish/identity': {
    rooms: ['operator/publish', 'operator/kubernetes', 'proxy/process', ...contract],
  },
  'operator/publish/identity/signed-token.ts': {
    rooms: ['operator/publish/identity', 'operator/kubernetes'],
    packages: ['jose'],
  },
  // The console's page runs in a browser. It knows the operator only by the types of the console's API.
  'operator/console/page': {
    rooms: ['operator/console/api.ts', 'proxy/contract/filter-fields.ts'],
    packages: ['preact', 'uplot', '@dagrejs/dagre'],
  },
  'operator/console/page-build.ts': { rooms: [], packages: ['esbuild'] },
  'operator/console/page-files.ts': { rooms: ['operator/console/page-build.ts'] },
  // Opens what the operator consists of, one file for each part.
  'operator/startup': { rooms: ['operator', 'proxy/process', 'proxy/primitives'] },
  'operator/startup/open-functions.ts': { rooms: ['operator', 'proxy/process', ...contract] },
  'operator/peers': {
    rooms: [
      'operator/kubernetes',
      'operator/publish',
      'operator/status/acks.ts',
      'operator/compile/result.ts',
      'proxy/process',
      ...contract,
    ],
    packages: ['zod'],
  },
  'operator/admission/edit-judge.ts': {
    rooms: [
      'operator/compile',
      'operator/resources',
      'operator/sources/file-table.ts',
      'operator/status/conditions.ts',
      ...contract,
    ],
  },
  // The server of the web console. It reads what the other parts know, and changes nothing.
  'operator/console': { rooms: ['operator', 'proxy/process', ...contract], packages: ['zod', 'lru-cache'] },
  // The runner of inline functions as a child process.
  'operator/runner': {
    rooms: [
      'operator/compile/result.ts',
      'operator/publish',
      'operator/resources',
      'operator/store',
      'proxy/process',
      ...contract,
    ],
  },
  // Objects that changed are compiled; the result goes to publish and status.
  'operator/loop': { rooms: ['operator', 'proxy/process', ...contract] },
  'operator/main.ts': { rooms: ['operator', 'proxy/process', ...contract] },
  // Flags and environment variables of the operator, and the options that each part derives from them.
  'operator/settings': {
    rooms: [
      'operator/console/local-guard.ts',
      'operator/knative/options.ts',
      'operator/nginx',
      'operator/compile',
      'operator/resources',
      'operator/status/writing/addresses.ts',
      'proxy/primitives',
      'proxy/process',
    ],
    packages: ['zod'],
  },
  // Connects the operator and the proxy when they run in one process.
  'operator/startup/local-source.ts': { rooms: ['operator/publish', 'proxy/process', 'proxy/sources'] },
  // The only file that imports both mains.
  'operator/cli.ts': { rooms: ['operator', 'proxy'] },

  // Filters as users write them.
  'config/samples': { rooms: [], packages: ['easegress'] },
  hack: { rooms: ['operator', 'proxy', 'test', 'hack'], packages: ['*'] },
  test: { rooms: ['operator', 'proxy', 'test', 'hack'], packages: ['*'] },
  'vitest.config.ts': { rooms: ['test/support'], packages: ['vitest'] },
};

/** Identifiers that a pure room may not use, with what each would bring in. */
export const impure: readonly (readonly [pattern: RegExp, why: string])[] = [
  [/\bDate\b/, 'a clock'],
  [/\bperformance\b/, 'a clock'],
  [/\bMath\.random\b/, 'randomness'],
  [/\bsetTimeout\b|\bsetInterval\b|\bsetImmediate\b/, 'a timer'],
  [/\bprocess\./, 'the process'],
  [/\bconsole\b/, 'a logger'],
];
