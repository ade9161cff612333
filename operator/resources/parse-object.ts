// Converts an object of any source to a typed object and findings. It neither throws nor logs, and the result only depends
// on the object, so compile can call it.

import type { Diagnostic } from '#proxy/contract/diagnostics.ts';
import type { NginxOptions } from '#operator/nginx/options.ts';
import { isError, toDiagnostics, type Finding } from './finding.ts';
import { readBackendTlsPolicy, readGateway, readListenerSet } from './gateway/read-gateway.ts';
import { readGrpcRoute, readHttpRoute } from './gateway/read-route.ts';
import { resourceKindsByName } from './index.ts';
import type { ResourceKind } from './kind.ts';
import type { RawObject } from './object.ts';
import { readFields } from './read-fields.ts';
import { readFunction } from './function/read-function.ts';
import { readIngress } from './ingress/read-ingress.ts';
import { readHttpServer } from './read-http-server.ts';
import { readMqttProxy } from './read-mqtt-proxy.ts';
import { readServiceMesh } from './read-service-mesh.ts';
import { regexpFault } from './regexp-bounds.ts';
import { readFilterObject, readGlobalFilter, readPipeline, type Reading } from './read-pipeline.ts';
import { readRegistry } from './registry/read-registry.ts';
import type { TypedKind, TypedObject } from './typed-object.ts';

export interface ParseResult {
  /**
   * Null if an error makes the object unusable. An HTTPServer with errors still has a value if its port is valid: the
   * affected parts are marked `refused` and answer 503.
   */
  readonly value: TypedObject | null;
  readonly diagnostics: readonly Diagnostic[];
}

export interface Surroundings {
  /** Ports have a default certificate from the fleet, so servers do not need their own. */
  readonly defaultCertificate: boolean;
  readonly nginx?: NginxOptions | undefined;
}

export function parseObject(raw: RawObject, around: Surroundings = { defaultCertificate: false }): ParseResult {
  const kind = resourceKindsByName.get(raw.kind);
  if (kind === undefined) {
    const message = `there is no kind ${JSON.stringify(raw.kind.slice(0, 80))}`;
    return { value: null, diagnostics: toDiagnostics(raw, [{ code: 'UnknownKind', path: [], message }]) };
  }
  // A test ensures that TypedKind matches the list of kinds.
  const read = readers[raw.kind as TypedKind] ?? (() => readPlain(kind, raw.spec));
  const { value, findings } = read(raw, around);
  return {
    value: value === null ? null : ({ ...raw, spec: value } as unknown as TypedObject),
    diagnostics: toDiagnostics(raw, findings),
  };
}

type Reader = (raw: RawObject, around: Surroundings) => Reading<unknown>;

/** Readers for kinds that need more than their schema. */
const readers: Readonly<Partial<Record<TypedKind, Reader>>> = {
  HTTPServer: ({ spec }, { defaultCertificate }) => readHttpServer(spec, defaultCertificate),
  Pipeline: ({ spec }) => readBounded(spec, () => readPipeline(spec, ['spec'])),
  Filter: ({ spec }) => readBounded(spec, () => readFilterObject(spec, ['spec'])),
  GlobalFilter: ({ spec }) => readBounded(spec, () => readGlobalFilter(spec, ['spec'])),
  FunctionSpec: ({ spec, name }) => readBounded(spec, () => readFunction(spec, name)),
  ServiceMesh: ({ spec }) => readBounded(spec, () => readServiceMesh(spec)),
  ServiceRegistry: ({ spec }) => readRegistry(spec),
  MQTTProxy: ({ spec }) => readMqttProxy(spec),
  Ingress: ({ spec, annotations }, { nginx }) => readIngress(spec, annotations, nginx),
  Gateway: ({ spec }) => readGateway(spec),
  ListenerSet: ({ spec }) => readListenerSet(spec),
  HTTPRoute: ({ spec }) => readHttpRoute(spec),
  GRPCRoute: ({ spec }) => readGrpcRoute(spec),
  BackendTLSPolicy: readBackendTlsPolicy,
};

function readBounded(spec: unknown, read: () => Reading<unknown>): Reading<unknown> {
  const fault = regexpFault(spec);
  return fault === null ? read() : { value: null, findings: [fault] };
}

function readPlain({ schema, body }: ResourceKind, spec: unknown): Reading<unknown> {
  const { value, findings } = readFields(schema, spec, { at: body === 'spec' ? ['spec'] : [] });
  const failed: readonly Finding[] = findings.filter(isError);
  return { value: failed.length > 0 ? null : value, findings };
}
