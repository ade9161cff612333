// The filters that the runtime can build. This and schemas.ts are the only lists of kinds.
//
// A thread loads a kind when a pipeline first names it, because most proxies use few kinds and every thread has its own
// copy of their code and schemas.

import type { FilterMetrics } from '#proxy/common/contract/filter-schema.ts';
import type { FilterDefinition } from '#proxy/pipeline/filter.ts';
import { functionMetrics } from './function/metrics.ts';
import { proxyCounts } from './proxy/counts.ts';

const loaders: Readonly<Record<string, () => Promise<FilterDefinition>>> = {
  AIGatewayProxy: async () => (await import('./ai-gateway-proxy/filter.ts')).aiGatewayProxy,
  BandwidthLimiter: async () => (await import('./bandwidth-limiter/filter.ts')).bandwidthLimiter,
  BodyReplacer: async () => (await import('./body-replacer/filter.ts')).bodyReplacer,
  Cache: async () => (await import('./cache/filter.ts')).cache,
  CertExtractor: async () => (await import('./cert-extractor/filter.ts')).certExtractor,
  ConnectControl: async () => (await import('./connect-control/filter.ts')).connectControl,
  ConsumerAuth: async () => (await import('./consumer-auth/filter.ts')).consumerAuth,
  CORSAdaptor: async () => (await import('./cors-adaptor/filter.ts')).corsAdaptor,
  Custom: async () => (await import('./custom/filter.ts')).custom,
  DataBuilder: async () => (await import('./data-builder/filter.ts')).dataBuilder,
  EnvoyEdge: async () => (await import('./envoy-edge/filter.ts')).envoyEdge,
  ErrorPages: async () => (await import('./error-pages/filter.ts')).errorPages,
  Fallback: async () => (await import('./fallback/filter.ts')).fallback,
  FileServer: async () => (await import('./file-server/filter.ts')).fileServer,
  ForwardAuth: async () => (await import('./forward-auth/filter.ts')).forwardAuth,
  Function: async () => (await import('./function/filter.ts')).functionFilter,
  GRPCProxy: async () => (await import('./grpc-proxy/filter.ts')).grpcProxy,
  GRPCWeb: async () => (await import('./grpc-web/filter.ts')).grpcWeb,
  HeaderLookup: async () => (await import('./header-lookup/filter.ts')).headerLookup,
  HeaderToJSON: async () => (await import('./header-to-json/filter.ts')).headerToJson,
  JSONMerger: async () => (await import('./json-merger/filter.ts')).jsonMerger,
  KafkaMQTT: async () => (await import('./kafka-mqtt/filter.ts')).kafkaMqtt,
  Kafka: async () => (await import('./kafka/filter.ts')).kafka,
  MeshAdaptor: async () => (await import('./mesh-adaptor/filter.ts')).meshAdaptor,
  Mirror: async () => (await import('./mirror/filter.ts')).mirror,
  Mock: async () => (await import('./mock/filter.ts')).mock,
  MQTTClientAuth: async () => (await import('./mqtt-client-auth/filter.ts')).mqttClientAuth,
  OIDCAdaptor: async () => (await import('./oidc-adaptor/filter.ts')).oidcAdaptor,
  OPAFilter: async () => (await import('./opa-filter/filter.ts')).opaFilter,
  OpenAPIValidator: async () => (await import('./open-api-validator/filter.ts')).openApiValidator,
  Operations: async () => (await import('./operations/filter.ts')).operations,
  Proxy: async () => (await import('./proxy/filter.ts')).proxy,
  RateLimiter: async () => (await import('./rate-limiter/filter.ts')).rateLimiter,
  RedirectorV2: async () => (await import('./redirector-v2/filter.ts')).redirectorV2,
  Redirector: async () => (await import('./redirector/filter.ts')).redirector,
  RemoteFilter: async () => (await import('./remote-filter/filter.ts')).remoteFilter,
  RequestAdaptor: async () => (await import('./request-adaptor/filter.ts')).requestAdaptor,
  RequestBuilder: async () => (await import('./request-builder/filter.ts')).requestBuilder,
  ResponseAdaptor: async () => (await import('./response-adaptor/filter.ts')).responseAdaptor,
  ResponseBuilder: async () => (await import('./response-builder/filter.ts')).responseBuilder,
  ResultBuilder: async () => (await import('./result-builder/filter.ts')).resultBuilder,
  Rewriter: async () => (await import('./rewriter/filter.ts')).rewriter,
  SimpleHTTPProxy: async () => (await import('./simple-http-proxy/filter.ts')).simpleHttpProxy,
  TopicMapper: async () => (await import('./topic-mapper/filter.ts')).topicMapper,
  Validator: async () => (await import('./validator/filter.ts')).validator,
  WAF: async () => (await import('./waf/filter.ts')).waf,
  WaitingRoom: async () => (await import('./waiting-room/filter.ts')).waitingRoom,
  WasmHost: async () => (await import('./wasm-host/filter.ts')).wasmHost,
  WebSocketProxy: async () => (await import('./web-socket-proxy/filter.ts')).webSocketProxy,
};

export const filterKinds: readonly string[] = Object.keys(loaders);

/** The `metrics` of schemas, by kind. /metrics lists their families even before the kind is loaded. */
export const filterMetrics: ReadonlyMap<string, FilterMetrics> = new Map([['Function', functionMetrics]]);

/** The most common kinds that have no `events`. */
export const kindsWithoutEvents: readonly string[] = ['CORSAdaptor', 'EnvoyEdge', 'Rewriter'];

/** False if a filter is known to count no events, so that the main thread need not load its kind. */
export function mayCountEvents(kind: string, spec: Readonly<Record<string, unknown>>): boolean {
  return kind === 'Proxy' ? proxyCounts(spec) : !kindsWithoutEvents.includes(kind);
}

const loaded = new Map<string, FilterDefinition>();

export const loadedFilters: ReadonlyMap<string, FilterDefinition> = loaded;

/** Adds kinds to `loadedFilters`, and skips unknown ones. Returns the errors of those that could not be loaded. */
export async function loadFilters(kinds: Iterable<string>): Promise<ReadonlyMap<string, unknown>> {
  const failures = new Map<string, unknown>();
  const wanted = new Set(kinds);
  await Promise.all(
    Object.entries(loaders).map(async ([kind, load]) => {
      try {
        if (wanted.has(kind) && !loaded.has(kind)) loaded.set(kind, await load());
      } catch (error) {
        failures.set(kind, error);
      }
    }),
  );
  return failures;
}
