// What the annotations of an Ingress say about each of its paths. Features fill it in, and pipeline.ts turns it into a
// pipeline. The parts are listed in the order in which nginx applies them to a request.

import type { HostTls } from '#proxy/contract/host-tls.ts';
import type { Action, Step } from '#proxy/filters/schemas.ts';
import type { PathTracing } from '#proxy/contract/tracing.ts';
import type { Snippets } from './snippets/model.ts';

/** Fields as people write them in a Pipeline. */
export type Fields = Record<string, unknown>;
export type FilterFields = { name: string; kind: string } & Fields;

/** Annotations that ingress-nginx applies to all Ingresses of a host. The first key names the group. */
export interface HostSetting {
  readonly keys: readonly [string, ...string[]];
  readonly protects: boolean;
}

export interface Route {
  // Routing.
  /** All paths of the host are regular expressions. */
  usesRegexp: boolean;
  aliases: string[];
  /** Status of the redirect between `www.host` and `host`; 0 for none. */
  wwwRedirect: number;
  /** Null leaves the default; `always` also redirects hosts without TLS. */
  httpsRedirect: boolean | 'always' | null;
  /** Bytes; 0 for no limit. */
  maxBodySize: number;
  /** Absent = as the proxies trace all routes. */
  tracing?: PathTracing;
  hostSettings: HostSetting[];
  tls: Omit<HostTls, 'passthrough'>;
  /** `unprotected`: only if that bypasses no restriction of the host. */
  passthrough: 'never' | 'unprotected' | 'always';

  /** They judge the client certificate of every request for the host. */
  clientSteps: Step[];
  /** Filters before all other steps. */
  entrance: FilterFields[];
  /** These also see requests for the host that no path matches. */
  serverSteps: Step[];
  /** These apply to every response for the host, also to refusals and redirects. */
  hostResponseSteps: Step[];
  /** They apply to all responses for the path. */
  responseHeaders: Action[];
  /** They only apply to what a backend has sent, before the gateway adds headers. */
  backendHeaders: Action[];
  /** Paths with a NUL byte get 400. Unlike a refusal in `steps`, this does not make the route a restricted one. */
  refusesNul: boolean;
  steps: Step[];
  /** Comes after `steps`, and is skipped if one of them gives a result. */
  redirect: Action | null;
  rewriteTarget: string;
  limits: FilterFields[];
  /** The first rule with the client's address decides. */
  addressRules: { readonly allow: boolean; readonly networks: string[] }[];
  authentication: FilterFields[];
  /** Paths of the Ingress that start with one of these need no authentication. */
  publicPaths: string[];
  /** One of the address rules and the filters of `authentication` is enough. */
  satisfyAny: boolean;
  requestHeaders: Action[];
  /** Filters just before the Proxy, for example those that change the body of the response. */
  beforeProxy: FilterFields[];

  /** Fields of the Proxy filter, of its pool, and the policies that the pool names. */
  proxy: Fields;
  pool: Fields;
  resilience: Fields[];
  /** Name of the affinity cookie, and the other fields of `stickySession`. */
  affinity: { readonly cookie: string; readonly fields: Fields } | null;
  /** For a canary: steps that give `result0` for its requests. */
  canary: { readonly steps: Step[]; readonly sticky: boolean } | null;
  /** Name of the Service that answers for a backend without endpoints, and for `errorCodes`. */
  defaultBackend: string;
  errorCodes: number[];
  /** They may replace an error. Not together with `errorCodes`. */
  errorSteps: Step[];
  /** Also responses of the backend with one of `errorCodes` are replaced. */
  interceptsErrors: boolean;
  snippets: Snippets | null;
}

export function emptyRoute(): Route {
  return {
    usesRegexp: false,
    aliases: [],
    wwwRedirect: 0,
    httpsRedirect: null,
    maxBodySize: 0,
    hostSettings: [],
    tls: {},
    passthrough: 'never',
    clientSteps: [],
    entrance: [],
    serverSteps: [],
    hostResponseSteps: [],
    responseHeaders: [],
    backendHeaders: [],
    refusesNul: false,
    steps: [],
    redirect: null,
    rewriteTarget: '',
    limits: [],
    addressRules: [],
    authentication: [],
    publicPaths: [],
    satisfyAny: false,
    requestHeaders: [],
    beforeProxy: [],
    proxy: {},
    pool: {},
    resilience: [],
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
