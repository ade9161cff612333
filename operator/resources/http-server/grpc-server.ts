// Reads Easegress's GRPCServer as the equivalent HTTPServer. HTTP/2 without TLS is served on every port, and the method
// of a call is the path of its request.

import { isMapping, type Mapping } from '#proxy/common/primitives/mapping.ts';

/** Easegress fields that have no effect here, because the gateway checks idle connections by its own rules. */
const idle = [
  'minTimeClientSendPing',
  'permitClintSendPingWithoutStream',
  'maxConnectionAge',
  'maxConnectionAgeGrace',
  'keepaliveTime',
  'keepaliveTimeout',
];

/** Fields of an HTTPServer that a GRPCServer has under another name. */
export const grpcServerFields: ReadonlyMap<string, string> = new Map([
  ['keepAliveTimeout', 'maxConnectionIdle'],
  ['paths', 'methods'],
  ['path', 'method'],
  ['pathPrefix', 'methodPrefix'],
  ['pathRegexp', 'methodRegexp'],
]);

export interface GrpcServerReading {
  readonly document: Mapping;
  /** Fields that are set but have no effect. */
  readonly idle: readonly string[];
}

export function httpServerOf(grpcServer: Mapping): GrpcServerReading {
  const { maxConnectionIdle, rules, ...rest } = grpcServer;
  const document = {
    ...Object.fromEntries(Object.entries(rest).filter(([field]) => !idle.includes(field))),
    kind: 'HTTPServer',
    grpcNoMatchStatus: 'NOT_FOUND',
    ...(maxConnectionIdle === undefined ? {} : { keepAliveTimeout: maxConnectionIdle }),
    ...(rules === undefined ? {} : { rules: Array.isArray(rules) ? rules.map(ruleOf) : rules }),
  };
  return { document, idle: idle.filter((field) => Boolean(grpcServer[field])) };
}

/** The reverse of httpServerOf(), for the fields of an object that was written as a GRPCServer. */
export function grpcFieldsOf(spec: Mapping): Mapping {
  const { grpcNoMatchStatus: _implied, ...fields } = spec;
  const written = Object.entries(fields).map(([name, value]) => {
    const hasRenamed = (name === 'rules' || name === 'paths') && Array.isArray(value);
    return [
      grpcServerFields.get(name) ?? name,
      hasRenamed ? value.map((item: unknown) => (isMapping(item) ? grpcFieldsOf(item) : item)) : value,
    ] as const;
  });
  return Object.fromEntries(written);
}

function ruleOf(rule: unknown): unknown {
  if (!isMapping(rule)) return rule;
  const { methods, ...rest } = rule;
  return methods === undefined ? rest : { ...rest, paths: Array.isArray(methods) ? methods.map(pathOf) : methods };
}

function pathOf(method: unknown): unknown {
  if (!isMapping(method)) return method;
  const { method: path, methodPrefix: pathPrefix, methodRegexp: pathRegexp, ...rest } = method;
  const configured = Object.entries({ path, pathPrefix, pathRegexp }).filter(([, value]) => value !== undefined);
  return { ...rest, ...Object.fromEntries(configured) };
}
