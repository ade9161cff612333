// What the annotations of an Ingress say about each of its paths. Features fill it in, and pipeline.ts turns it into a
// pipeline. The parts are listed in the order in which nginx applies them to a request.

import type { z } from 'zod';
import type { HostTls } from '#proxy/common/contract/units/host-tls.ts';
import type { FieldsOf, PoolFields, FilterFields as PlainFilter } from '#proxy/filters/schemas.ts';
import type { PathTracing } from '#proxy/common/contract/units/tracing.ts';
import type { OwnerContent } from '#proxy/common/contract/units/units.ts';
import type { policySchema } from '#operator/resources/pipeline/resilience.ts';
import type { Snippets } from '../snippets/model.ts';
import type { Action, FilterFields, HasOrigin, Origin, Step } from './origins.ts';

/** The fields of a Pipeline, as users would write them. */
export type PipelineFields = {
  readonly filters: PlainFilter[];
  readonly flow: { readonly filter: string; readonly jumpIf: Record<string, string> }[];
  readonly resilience?: Route['resilience'];
};

export type Balancing = Required<NonNullable<PoolFields['loadBalance']>>;

/** Annotations that ingress-nginx applies to all Ingresses of a host. The first key names the group. */
export interface HostSetting {
  readonly keys: readonly [string, ...string[]];
  readonly protects: boolean;
}

export type BalancerSettings = Pick<OwnerContent, 'relayedHttpsPort' | 'usesForwardedHost'>;

export interface Route {
  // Routing.
  /** All paths of the host are regular expressions. */
  usesRegexp: boolean;
  aliases: string[];
  /** Status of the redirect between `www.host` and `host`; 0 for none. */
  wwwRedirect: number;
  wwwOrigin?: Origin;
  /** Null leaves the default; `always` also redirects hosts without TLS. */
  httpsRedirect: boolean | 'always' | null;
  /** How the host treats requests from a load balancer that terminates TLS. */
  balancer: BalancerSettings;
  /** Whether backends, mirrors and authentication servers with names outside the cluster need valid certificates. */
  verifiesOutsideNames: boolean;
  /** Bytes; 0 for no limit. */
  maxBodySize: number;
  /** Absent = use the proxies' default for all routes. */
  tracing?: PathTracing;
  hostSettings: HostSetting[];
  tls: Omit<HostTls, 'passthrough'>;
  /** `unprotected`: only if that bypasses no restriction of the host. */
  passthrough: 'never' | 'unprotected' | 'always';

  /** These steps check the client certificate of every request for the host. */
  clientSteps: Step[];
  /** Filters before all other steps. */
  entrance: FilterFields[];
  /** Filters that run just before `entrance`, and never refuse a request. */
  observers: FilterFields[];
  /** These also see requests for the host that no path matches. */
  serverSteps: Step[];
  /** These apply to every response for the host, including refusals and redirects. */
  hostResponseSteps: Step[];
  /** These apply to all responses for the path. */
  responseHeaders: Action[];
  /** These apply only to a backend's response, before the gateway adds headers. */
  backendHeaders: Action[];
  /** Which paths get 400: `nul` means those with `%00`, and `invalid` also those with a broken escape, such as `/a%`. */
  refusedEscapes: 'none' | 'nul' | 'invalid';
  /** Backends only get the client's address in X-Forwarded-For. */
  forwardsOneAddress: boolean;
  steps: Step[];
  /** Comes after `steps`, and is skipped if one of them yields a result. */
  redirect: Action | null;
  rewriteTarget: string;
  /** Sets X-Forwarded-Prefix. It is not among `requestHeaders`, because a path that equals `rewriteTarget` omits it. */
  forwardedPrefix?: Action;
  limits: FilterFields[];
  /** The first rule that matches the client's address decides. */
  addressRules: ({ readonly allow: boolean; readonly networks: string[] } & HasOrigin)[];
  authentication: FilterFields[];
  /** Paths of the Ingress that start with one of these need no authentication. */
  publicPaths: string[];
  /** Passing either the address rules or one of the `authentication` filters is enough. */
  satisfyAny: boolean;
  /** These compute the key of `upstream-hash-by`. */
  hashActions: Action[];
  requestHeaders: Action[];
  /** Filters just before the Proxy, for example those that change the body of the response. */
  beforeProxy: FilterFields[];

  /** Fields of the Proxy filter, of its pool, and the policies that the pool names. */
  proxy: FieldsOf<'Proxy'>;
  pool: PoolFields;
  resilience: z.input<typeof policySchema>[];
  /** Settings that annotations have turned on or off, so that no BackendPolicy may change them. */
  decided: ('bufferRequests' | 'compression')[];
  /** Name of the affinity cookie, and the other fields of `stickySession`. */
  affinity: { readonly cookie: string; readonly fields: Partial<NonNullable<Balancing['stickySession']>> } | null;
  /** For a canary: steps that yield `result0` for its requests. */
  canary: { readonly steps: Step[]; readonly sticky: boolean; readonly hasWeight: boolean } | null;
  /** Name of the Service that responds for a backend without endpoints, and for `errorCodes`. */
  defaultBackend: string;
  errorCodes: number[];
  errorOrigin?: Origin;
  /** Steps that may replace an error response. Never combined with `errorCodes`. */
  errorSteps: Step[];
  /** Backend responses with one of `errorCodes` are replaced too. */
  interceptsErrors: boolean;
  snippets: Snippets | null;
}

export function emptyRoute(): Route {
  return {
    usesRegexp: false,
    aliases: [],
    wwwRedirect: 0,
    httpsRedirect: null,
    balancer: {},
    verifiesOutsideNames: true,
    maxBodySize: 0,
    hostSettings: [],
    tls: {},
    passthrough: 'never',
    clientSteps: [],
    entrance: [],
    observers: [],
    serverSteps: [],
    hostResponseSteps: [],
    responseHeaders: [],
    backendHeaders: [],
    refusedEscapes: 'none',
    forwardsOneAddress: false,
    steps: [],
    redirect: null,
    rewriteTarget: '',
    limits: [],
    addressRules: [],
    authentication: [],
    publicPaths: [],
    satisfyAny: false,
    hashActions: [],
    requestHeaders: [],
    beforeProxy: [],
    proxy: {},
    pool: {},
    resilience: [],
    decided: [],
    affinity: null,
    canary: null,
    defaultBackend: '',
    errorCodes: [],
    errorSteps: [],
    snippets: null,
    interceptsErrors: true,
  };
}

export function requestHeader(name: string, value: string): Action {
  return { requestHeader: { name, value } };
}

export function responseHeader(name: string, value: string): Action {
  return { responseHeader: { name, value } };
}

/** Returns the fields for a path's additional pools, which buffer requests if the path's main pool does. */
export function bufferingOf({ pool }: Pick<Route, 'pool'>): PoolFields {
  return pool.bufferRequests === true ? { bufferRequests: true } : {};
}

/** For the pool of `default-backend`, which gets as much time as the path's own pool. */
export function timeoutsOf({ pool }: Pick<Route, 'pool'>): PoolFields {
  const names = ['connectTimeout', 'timeout', 'idleTimeout'];
  return Object.fromEntries(Object.entries(pool).filter(([name]) => names.includes(name)));
}

/** Whether the route refuses some requests. */
export function restricts({
  entrance,
  limits,
  addressRules,
  authentication,
  serverSteps,
  steps,
}: Readonly<Route>): boolean {
  if (entrance.length + limits.length + addressRules.length + authentication.length > 0) return true;
  return [...serverSteps, ...steps].some((step) => step.do.some(({ respond }) => (respond?.status ?? 0) >= 400));
}
