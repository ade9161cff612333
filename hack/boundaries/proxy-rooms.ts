// Import rules of the data plane.

import { contract, type Room } from './room.ts';

export const proxyRooms: Readonly<Record<string, Room>> = {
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
  // MQTT sessions, subscriptions and retained messages. It does not deal with packets.
  'proxy/mqtt/store': { rooms: ['proxy/primitives'] },
  // The store that several proxies share.
  'proxy/mqtt/redis': {
    rooms: ['proxy/mqtt/store', 'proxy/primitives', 'proxy/process/log.ts', 'proxy/upstream/outbound.ts'],
    packages: ['ioredis'],
  },
  // MQTT over WebSocket: turns a request of an HTTP route into a byte stream for the broker.
  'proxy/mqtt/websocket': { rooms: ['proxy/exchange', 'proxy/mqtt/broker-types.ts', 'proxy/pipeline'] },
  // The MQTT broker. It takes byte streams and knows neither listeners nor pipelines.
  'proxy/mqtt': { rooms: ['proxy/jwt', 'proxy/primitives'], packages: ['mqtt-packet'] },
  'proxy/mqtt/packet-pipelines.ts': { rooms: ['proxy/exchange', 'proxy/mqtt', 'proxy/pipeline', 'proxy/primitives'] },
  'proxy/mqtt/packet-request.ts': { rooms: ['proxy/exchange', 'proxy/mqtt', 'proxy/pipeline'] },
  // Third-party WebAssembly modules.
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
  // Strings that contain request variables, such as `$uri`.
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
  'proxy/filters/kafka-producer.ts': {
    rooms: [
      'proxy/filters/kafka-brokers.ts',
      'proxy/filters/kafka-connections.ts',
      'proxy/filters/kafka-security.ts',
      'proxy/pipeline',
    ],
    packages: ['@platformatic/kafka'],
  },
  'proxy/filters/kafka-connections.ts': {
    rooms: ['proxy/filters/kafka-brokers.ts', 'proxy/filters/kafka-security.ts', 'proxy/pipeline'],
    packages: ['@platformatic/kafka'],
  },
  'proxy/filters/oidc-adaptor/provider.ts': {
    rooms: ['proxy/filters/oidc-adaptor', 'proxy/jwt', 'proxy/pipeline', 'proxy/primitives'],
    packages: ['openid-client'],
  },
  'proxy/filters/opa-filter/policy.ts': { rooms: ['proxy/filters/opa-filter', 'proxy/wasm'] },
  'proxy/filters/opa-filter/instance.ts': { rooms: ['proxy/filters/opa-filter', 'proxy/template', 'proxy/wasm'] },
  'proxy/filters/opa-filter/yaml-reader.ts': {
    rooms: ['proxy/filters/opa-filter', 'proxy/template'],
    packages: ['js-yaml'],
  },
  'proxy/filters/wasm-host': {
    rooms: [
      'proxy/exchange',
      'proxy/filters/decoded-body.ts',
      'proxy/filters/header-schema.ts',
      'proxy/filters/url-text.ts',
      'proxy/pipeline',
      'proxy/shared-data',
      'proxy/template/errors.ts',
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
    rooms: [
      'proxy/exchange',
      'proxy/otlp',
      'proxy/pipeline',
      'proxy/process',
      'proxy/records/record.ts',
      'proxy/router',
      'proxy/upstream/outbound.ts',
      ...contract,
    ],
    packages: [
      '@opentelemetry/api',
      '@opentelemetry/otlp-transformer',
      '@opentelemetry/resources',
      '@opentelemetry/sdk-trace',
    ],
  },
  // Sends spans and log records to collectors.
  'proxy/otlp': { rooms: ['proxy/process/http2-client.ts', 'proxy/upstream/outbound.ts', ...contract] },
  'proxy/otlp/partial-success.ts': { rooms: contract, packages: ['@opentelemetry/otlp-transformer'] },
  // Rates, percentiles and history of the traffic, for the `traffic` query.
  'proxy/figures': {
    rooms: ['proxy/exchange', 'proxy/pipeline', 'proxy/process', 'proxy/records/record.ts', ...contract],
  },
  // Access log and request metrics.
  'proxy/records': { rooms: ['proxy/exchange', 'proxy/otlp', 'proxy/pipeline', 'proxy/process', ...contract] },
  'proxy/records/access-log-otlp.ts': {
    rooms: ['proxy/primitives/control-characters.ts', 'proxy/records'],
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
      'proxy/mqtt',
      'proxy/mqtt/packet-pipelines.ts',
      'proxy/mqtt/redis',
      'proxy/mqtt/store',
      'proxy/mqtt/websocket',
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
  // The main thread of a proxy: receives changes, plans them, and has the data threads apply them.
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
      'proxy/upstream/outbound.ts',
      ...contract,
    ],
    packages: ['zod'],
  },
  // A proxy beside one instance of a service in the mesh.
  'proxy/sidecar': { rooms: ['proxy'], packages: ['zod'] },
  // The certificate that identifies a proxy as a member of the mesh.
  'proxy/identity': { rooms: ['proxy/process', 'proxy/sources', ...contract], packages: ['zod'] },
  'proxy/sources': { rooms: ['proxy/process', ...contract], packages: ['zod'] },
  'proxy/process': { rooms: ['proxy/primitives', 'package.json'], packages: ['fastify', 'pino', 'prom-client', 'zod'] },
  'proxy/main.ts': { rooms: ['proxy'] },
  'proxy/settings.ts': {
    rooms: [
      'proxy/primitives',
      'proxy/process',
      'proxy/otel-variables.ts',
      'proxy/records/access-log-settings.ts',
      'proxy/tracing-settings.ts',
    ],
    packages: ['zod'],
  },
  'proxy/otel-variables.ts': { rooms: ['proxy/process', 'proxy/tracing-settings.ts', ...contract] },
  'proxy/tracing-settings.ts': { rooms: ['proxy/process', ...contract], packages: ['zod'] },
};
