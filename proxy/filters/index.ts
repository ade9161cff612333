// The filters that the runtime can build. Beside schemas.ts the only list of kinds.

import type { FilterDefinition } from '#proxy/pipeline/filter.ts';
import { bandwidthLimiter } from './bandwidth-limiter/filter.ts';
import { bodyReplacer } from './body-replacer/filter.ts';
import { cache } from './cache/filter.ts';
import { certExtractor } from './cert-extractor/filter.ts';
import { connectControl } from './connect-control/filter.ts';
import { corsAdaptor } from './cors-adaptor/filter.ts';
import { custom } from './custom/filter.ts';
import { dataBuilder } from './data-builder/filter.ts';
import { fallback } from './fallback/filter.ts';
import { fileServer } from './file-server/filter.ts';
import { forwardAuth } from './forward-auth/filter.ts';
import { functionFilter } from './function/filter.ts';
import { grpcProxy } from './grpc-proxy/filter.ts';
import { headerLookup } from './header-lookup/filter.ts';
import { headerToJson } from './header-to-json/filter.ts';
import { kafkaMqtt } from './kafka-mqtt/filter.ts';
import { kafka } from './kafka/filter.ts';
import { meshAdaptor } from './mesh-adaptor/filter.ts';
import { mirror } from './mirror/filter.ts';
import { mock } from './mock/filter.ts';
import { mqttClientAuth } from './mqtt-client-auth/filter.ts';
import { oidcAdaptor } from './oidc-adaptor/filter.ts';
import { opaFilter } from './opa-filter/filter.ts';
import { proxy } from './proxy/filter.ts';
import { rateLimiter } from './rate-limiter/filter.ts';
import { redirectorV2 } from './redirector-v2/filter.ts';
import { redirector } from './redirector/filter.ts';
import { remoteFilter } from './remote-filter/filter.ts';
import { requestAdaptor } from './request-adaptor/filter.ts';
import { requestBuilder } from './request-builder/filter.ts';
import { responseAdaptor } from './response-adaptor/filter.ts';
import { responseBuilder } from './response-builder/filter.ts';
import { resultBuilder } from './result-builder/filter.ts';
import { rewriter } from './rewriter/filter.ts';
import { simpleHttpProxy } from './simple-http-proxy/filter.ts';
import { topicMapper } from './topic-mapper/filter.ts';
import { validator } from './validator/filter.ts';
import { wasmHost } from './wasm-host/filter.ts';
import { webSocketProxy } from './web-socket-proxy/filter.ts';

const definitions: readonly FilterDefinition[] = [
  bandwidthLimiter,
  cache,
  certExtractor,
  connectControl,
  corsAdaptor,
  custom,
  dataBuilder,
  fallback,
  fileServer,
  forwardAuth,
  functionFilter,
  grpcProxy,
  headerLookup,
  headerToJson,
  kafka,
  kafkaMqtt,
  meshAdaptor,
  mirror,
  mock,
  mqttClientAuth,
  oidcAdaptor,
  opaFilter,
  proxy,
  rateLimiter,
  redirector,
  redirectorV2,
  remoteFilter,
  requestAdaptor,
  requestBuilder,
  responseAdaptor,
  responseBuilder,
  resultBuilder,
  rewriter,
  bodyReplacer,
  simpleHttpProxy,
  topicMapper,
  validator,
  wasmHost,
  webSocketProxy,
];

/** By kind. */
export const filters: ReadonlyMap<string, FilterDefinition> = new Map(
  definitions.map((definition) => [definition.schema.kind, definition]),
);
