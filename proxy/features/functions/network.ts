// How one worker's `fetch` and sockets reach the network: through the connect policy, and with `tenancy: strict` only to
// the Services of the function's namespace.

import type { LookupFunction } from 'node:net';
import type { ConnectPolicy } from '#proxy/common/primitives/net/connect-policy.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';

/** Shorter than the five seconds after which Node's servers and Apache close an idle connection. */
const idleConnections = { keepAlive: true, maxFreeSockets: 32, timeout: 4000 };

export interface FunctionNetwork {
  readonly outbound: Outbound;
  readonly lookup: LookupFunction;
  /** The name that `lookup` resolves for a host. */
  readonly dnsNameOf: (host: string) => string;
}

/**
 * `confinedTo`: inside the cluster, only the Services of this namespace can be reached; null = no restriction.
 * `timeoutMs` returns the time limit of the function's calls.
 */
export function functionNetwork(
  policy: ConnectPolicy,
  confinedTo: string | null,
  timeoutMs: () => number,
): FunctionNetwork {
  const own = (host: string): string | null =>
    confinedTo === null ? host : ownService(host.toLowerCase(), confinedTo);
  const inside = confinedTo === null ? null : { has: (host: string) => own(host) !== null };
  const outbound = new Outbound(policy, inside, idleConnections);
  // Short names are qualified here, because the resolver's search list would also find them in other domains.
  const dnsNameOf = (host: string): string => own(host) ?? host;
  return {
    outbound,
    dnsNameOf,
    lookup: (host, options, done) => outbound.lookupWithin(timeoutMs())(dnsNameOf(host), options, done),
  };
}

/** The name to resolve, if `name` stands for a Service of the namespace or one of its Pods. */
export function ownService(name: string, namespace: string): string | null {
  if (/^[a-z][a-z\d-]*$/.test(name) && name !== 'localhost') return `${name}.${namespace}.svc`;
  const [, service, given] = /^((?:[a-z\d-]+\.)?[a-z\d-]+)\.([a-z\d-]+)\.svc(?:\.cluster\.local\.?)?$/.exec(name) ?? [];
  if (service !== undefined) return given === namespace ? name : null;
  const [first = '', second, ...more] = name.split('.');
  return second === namespace && more.length === 0 ? `${first}.${namespace}.svc` : null;
}

/** The details of a network error that a worker receives. */
export function describeFailure(error: unknown): { readonly message: string; readonly code: string } {
  // With several addresses, Node wraps one error for each in an AggregateError without a message.
  const first: unknown = error instanceof AggregateError && error.message === '' ? error.errors[0] : error;
  const { message, code = '' } = first as NodeJS.ErrnoException;
  return { message, code };
}
