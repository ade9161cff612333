// Import rules of the data plane.

import { contract, type Room } from './room.ts';

export const proxyRooms: Readonly<Record<string, Room>> = {
  'proxy/common/primitives': { rooms: [], packages: ['zod'] },
  'proxy/common/primitives/text/regexp.ts': { rooms: ['proxy/common/primitives'], packages: ['re2js'] },
  'proxy/common/primitives/crypto': { rooms: [] },
  'proxy/common/primitives/text/recent-texts.ts': { rooms: [], packages: ['lru-cache'] },
  'proxy/protocols/exchange': { rooms: [] },
  // Go's text/template. It works on plain values and does not depend on HTTP or pipelines.
  'proxy/toolkit/template': { rooms: ['proxy/common/primitives'] },
  'proxy/toolkit/template/formats/yaml.ts': { rooms: ['proxy/toolkit/template'], packages: ['js-yaml'] },
  // Verification of stored passwords and JSON Web Tokens. Neither depends on HTTP.
  'proxy/toolkit/credentials/passwords': { rooms: [] },
  'proxy/toolkit/credentials/passwords/password-hash.ts': {
    rooms: ['proxy/toolkit/credentials/passwords'],
    packages: ['bcryptjs'],
  },
  'proxy/toolkit/credentials/jwt': { rooms: [] },
  // MQTT sessions, subscriptions and retained messages. It does not deal with packets.
  'proxy/features/mqtt/store': { rooms: ['proxy/common/primitives'] },
  // The store that several proxies share.
  'proxy/features/mqtt/redis': {
    rooms: [
      'proxy/features/mqtt/store',
      'proxy/common/primitives',
      'proxy/common/process/log.ts',
      'proxy/upstream/outbound.ts',
    ],
    packages: ['ioredis'],
  },
  // MQTT over WebSocket: turns a request of an HTTP route into a byte stream for the broker.
  'proxy/features/mqtt/websocket': {
    rooms: ['proxy/protocols/exchange', 'proxy/features/mqtt/broker-types.ts', 'proxy/pipeline'],
  },
  // The MQTT broker. It takes byte streams and knows neither listeners nor pipelines.
  'proxy/features/mqtt': {
    rooms: ['proxy/toolkit/credentials/jwt', 'proxy/common/primitives'],
    packages: ['mqtt-packet'],
  },
  'proxy/features/mqtt/packet-pipelines.ts': {
    rooms: ['proxy/protocols/exchange', 'proxy/features/mqtt', 'proxy/pipeline', 'proxy/common/primitives'],
  },
  'proxy/features/mqtt/packet-request.ts': {
    rooms: ['proxy/protocols/exchange', 'proxy/features/mqtt', 'proxy/pipeline'],
  },
  // Third-party WebAssembly modules.
  'proxy/toolkit/wasm': { rooms: [] },
  // Keys and values that all threads and proxies share for a filter.
  'proxy/toolkit/shared-data': { rooms: contract, packages: ['zod'] },
  'proxy/common/contract': { rooms: ['proxy/common/primitives'], packages: ['zod'] },
  // Code that all versions of HTTP share, and socket handling.
  'proxy/protocols/http': { rooms: ['proxy/protocols/exchange', 'proxy/common/primitives'] },
  'proxy/protocols/http1': { rooms: ['proxy/protocols/exchange', 'proxy/protocols/http', 'proxy/common/primitives'] },
  'proxy/protocols/http2': { rooms: ['proxy/protocols/exchange', 'proxy/protocols/http', 'proxy/common/primitives'] },
  'proxy/listeners': {
    rooms: [
      'proxy/protocols/exchange',
      'proxy/protocols/http',
      'proxy/protocols/http1',
      'proxy/protocols/http2',
      ...contract,
    ],
  },
  // Counts requests for rate limits, in one proxy and over all of them.
  'proxy/upstream/limits': { rooms: ['proxy/protocols/exchange', ...contract] },
  'proxy/router': { rooms: ['proxy/protocols/exchange', ...contract] },
  'proxy/pipeline': {
    rooms: [
      'proxy/toolkit/cache/store/store.ts',
      'proxy/protocols/exchange',
      'proxy/upstream/outbound.ts',
      'proxy/upstream/upstream.ts',
      ...contract,
    ],
    packages: ['zod'],
  },
  'proxy/upstream': {
    rooms: [
      'proxy/protocols/exchange',
      'proxy/protocols/http',
      'proxy/protocols/http1',
      'proxy/protocols/http2',
      'proxy/upstream/limits',
      'proxy/runtime/threads/thread-messages.ts',
      ...contract,
    ],
  },
  'proxy/toolkit/compression': { rooms: ['proxy/protocols/exchange', 'proxy/pipeline/bodies/content-fields.ts'] },
  // The HTTP cache: its rules, and the store that the threads of a proxy share.
  'proxy/toolkit/cache': {
    rooms: [
      'proxy/protocols/exchange',
      'proxy/toolkit/cache/schema.ts',
      'proxy/pipeline',
      'proxy/upstream/connections/logins.ts',
      'proxy/upstream/upstream.ts',
      ...contract,
    ],
    packages: ['lru-cache'],
  },
  // Strings that contain request variables, such as `$uri`.
  'proxy/toolkit/variables': {
    rooms: ['proxy/protocols/exchange', 'proxy/pipeline/filter.ts', 'proxy/common/primitives'],
  },
  // A filter may import its own folder, the shared matcher and contract types.
  'proxy/filters': {
    rooms: [
      'proxy/toolkit/cache',
      'proxy/toolkit/compression',
      'proxy/protocols/exchange',
      'proxy/toolkit/credentials/jwt',
      'proxy/upstream/limits',
      'proxy/toolkit/credentials/passwords',
      'proxy/pipeline',
      'proxy/toolkit/template',
      'proxy/upstream/discard.ts',
      'proxy/upstream/upstream.ts',
      'proxy/toolkit/variables',
      ...contract,
    ],
    packages: ['zod'],
  },
  'proxy/filters/validator/ldap/directory.ts': {
    rooms: ['proxy/filters/validator', 'proxy/pipeline', 'proxy/common/primitives'],
    packages: ['ldapts'],
  },
  'proxy/toolkit/kafka/producer.ts': {
    rooms: [
      'proxy/toolkit/kafka/brokers.ts',
      'proxy/toolkit/kafka/connections.ts',
      'proxy/toolkit/kafka/security.ts',
      'proxy/pipeline',
    ],
    packages: ['@platformatic/kafka'],
  },
  'proxy/toolkit/kafka/connections.ts': {
    rooms: ['proxy/toolkit/kafka/brokers.ts', 'proxy/toolkit/kafka/security.ts', 'proxy/pipeline'],
    packages: ['@platformatic/kafka'],
  },
  'proxy/filters/oidc-adaptor/provider.ts': {
    rooms: ['proxy/filters/oidc-adaptor', 'proxy/toolkit/credentials/jwt', 'proxy/pipeline', 'proxy/common/primitives'],
    packages: ['openid-client'],
  },
  'proxy/filters/opa-filter/policy.ts': { rooms: ['proxy/filters/opa-filter', 'proxy/toolkit/wasm'] },
  'proxy/filters/opa-filter/instance.ts': {
    rooms: ['proxy/filters/opa-filter', 'proxy/toolkit/template', 'proxy/toolkit/wasm'],
  },
  'proxy/filters/opa-filter/yaml-reader.ts': {
    rooms: ['proxy/filters/opa-filter', 'proxy/toolkit/template'],
    packages: ['js-yaml'],
  },
  'proxy/filters/wasm-host': {
    rooms: [
      'proxy/protocols/exchange',
      'proxy/toolkit/template/http/decoded-body.ts',
      'proxy/toolkit/fields/header-schema.ts',
      'proxy/toolkit/fields/url-text.ts',
      'proxy/pipeline',
      'proxy/toolkit/shared-data',
      'proxy/toolkit/template/errors.ts',
      'proxy/toolkit/wasm',
      ...contract,
    ],
    packages: ['zod'],
  },
  // One request: from the router through its pipeline to the response.
  'proxy/runtime/request': {
    rooms: [
      'proxy/protocols/exchange',
      'proxy/listeners/stats.ts',
      'proxy/pipeline',
      'proxy/telemetry/access-log',
      'proxy/router',
      'proxy/telemetry/tracing',
      ...contract,
    ],
  },
  // Trace headers, sampling and spans.
  'proxy/telemetry/tracing': {
    rooms: [
      'proxy/protocols/exchange',
      'proxy/telemetry/otlp',
      'proxy/pipeline',
      'proxy/common/process',
      'proxy/telemetry/metrics/record.ts',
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
  'proxy/telemetry/otlp': {
    rooms: ['proxy/common/process/http2-client.ts', 'proxy/upstream/outbound.ts', ...contract],
  },
  'proxy/telemetry/otlp/partial-success.ts': { rooms: contract, packages: ['@opentelemetry/otlp-transformer'] },
  // Rates, percentiles and history of the traffic, for the `traffic` query.
  'proxy/telemetry/traffic': {
    rooms: [
      'proxy/protocols/exchange',
      'proxy/pipeline',
      'proxy/common/process',
      'proxy/telemetry/metrics/record.ts',
      ...contract,
    ],
  },
  // Access log and request metrics.
  'proxy/telemetry/access-log': {
    rooms: ['proxy/protocols/exchange', 'proxy/telemetry/otlp', 'proxy/pipeline', 'proxy/common/process', ...contract],
  },
  'proxy/telemetry/access-log/access-log-otlp.ts': {
    rooms: ['proxy/common/primitives/text/control-characters.ts', 'proxy/telemetry/access-log'],
    packages: ['@opentelemetry/otlp-transformer', '@opentelemetry/resources'],
  },
  'proxy/telemetry/access-log/access-log-settings.ts': {
    rooms: ['proxy/common/process', 'proxy/telemetry/access-log', ...contract],
    packages: ['zod'],
  },
  // The last failures and the live sample of requests, for the console.
  'proxy/telemetry/samples': {
    rooms: [
      'proxy/protocols/exchange',
      'proxy/common/process/metrics/metrics.ts',
      'proxy/telemetry/metrics/record.ts',
      ...contract,
    ],
  },
  // Data threads, their messages to and from the main thread, and their shared memory.
  'proxy/runtime/threads': {
    rooms: [
      'proxy/toolkit/cache/store/memory.ts',
      'proxy/protocols/exchange',
      'proxy/upstream/limits',
      'proxy/listeners',
      'proxy/pipeline/clock.ts',
      'proxy/common/process',
      'proxy/runtime/sources/unit-blocks.ts',
      ...contract,
    ],
  },
  // Builds units into the objects that a data thread serves requests with.
  'proxy/runtime/worker': {
    rooms: [
      'proxy/toolkit/cache',
      'proxy/protocols/exchange',
      'proxy/telemetry/traffic',
      'proxy/filters/index.ts',
      'proxy/protocols/http',
      'proxy/listeners',
      'proxy/features/mqtt',
      'proxy/features/mqtt/packet-pipelines.ts',
      'proxy/features/mqtt/redis',
      'proxy/features/mqtt/store',
      'proxy/features/mqtt/websocket',
      'proxy/telemetry/otlp',
      'proxy/pipeline',
      'proxy/common/process',
      'proxy/telemetry/access-log',
      'proxy/runtime/request',
      'proxy/router',
      'proxy/telemetry/samples',
      'proxy/runtime/threads',
      'proxy/telemetry/tracing',
      'proxy/upstream',
      ...contract,
    ],
  },
  // The main thread of a proxy: receives changes, plans them, and has the data threads apply them.
  'proxy/runtime': {
    rooms: [
      'proxy/toolkit/cache/store/manager.ts',
      'proxy/runtime/worker',
      'proxy/protocols/exchange',
      'proxy/filters/index.ts',
      'proxy/protocols/http',
      'proxy/upstream/limits',
      'proxy/listeners',
      'proxy/pipeline/clock.ts',
      'proxy/common/process',
      'proxy/telemetry/access-log',
      'proxy/toolkit/shared-data',
      'proxy/runtime/sources/disk.ts',
      'proxy/runtime/sources/source.ts',
      'proxy/runtime/sources/unit-blocks.ts',
      'proxy/runtime/threads',
      'proxy/upstream',
      ...contract,
    ],
  },
  // The process that runs inline functions. Its workers get their code as text, and can only import types from elsewhere.
  'proxy/features/functions': {
    rooms: [
      'proxy/protocols/exchange',
      'proxy/protocols/http/limits.ts',
      'proxy/listeners/listener.ts',
      'proxy/common/process',
      'proxy/settings.ts',
      'proxy/runtime/sources',
      'proxy/upstream/outbound.ts',
      ...contract,
    ],
    packages: ['zod'],
  },
  // A proxy beside one instance of a service in the mesh.
  'proxy/features/mesh/sidecar': { rooms: ['proxy'], packages: ['zod'] },
  // The certificate that identifies a proxy as a member of the mesh.
  'proxy/features/mesh/identity': {
    rooms: ['proxy/common/process', 'proxy/runtime/sources', ...contract],
    packages: ['zod'],
  },
  'proxy/runtime/sources': { rooms: ['proxy/common/process', ...contract], packages: ['zod'] },
  'proxy/common/process': {
    rooms: ['proxy/common/primitives', 'package.json'],
    packages: ['fastify', 'pino', 'prom-client', 'zod'],
  },
  'proxy/main.ts': { rooms: ['proxy'] },
  'proxy/settings.ts': {
    rooms: [
      'proxy/common/primitives',
      'proxy/common/process',
      'proxy/telemetry/tracing/otel-variables.ts',
      'proxy/telemetry/access-log/access-log-settings.ts',
      'proxy/telemetry/tracing/settings.ts',
    ],
    packages: ['zod'],
  },
  'proxy/telemetry/tracing/otel-variables.ts': {
    rooms: ['proxy/common/process', 'proxy/telemetry/tracing/settings.ts', ...contract],
  },
  'proxy/telemetry/tracing/settings.ts': { rooms: ['proxy/common/process', ...contract], packages: ['zod'] },
};
