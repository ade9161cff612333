// Translates the filters of a rule, or of one of its backends, into our own filters. Only fields that are plain text are
// used, so nothing that a user writes is read as a template.

import { decodeEscapes } from '#proxy/common/primitives/paths/decoded-path.ts';
import { headerBytes } from '#proxy/common/primitives/paths/request-path.ts';
import type {
  CorsFilter,
  HeaderModifier,
  PathModifier,
  RedirectFilter,
  RouteFilter,
} from '#operator/dialects/gateway-api/resources/route-filters.ts';
import type { GrpcRule, HttpRule } from '#operator/dialects/gateway-api/resources/routes.ts';
import type { FieldsOf, GeneratedFilter, GeneratedKind } from '#proxy/filters/schemas.ts';

/** One of our filters, before its fields are checked. */
export type FilterStep = GeneratedFilter & {
  readonly name: string;
  /** The field of the route that it comes from. */
  readonly path: string;
};

export interface PublicListener {
  readonly scheme: 'http' | 'https';
  readonly port: number;
}

export interface FilterFault {
  readonly reason: 'UnsupportedValue' | 'IncompatibleFilters';
  readonly path: string;
  readonly message: string;
}

/** For filters that refer to no other object. `path` is that of the filter, `prefix` that of the rule's match. */
export function stepsOf(
  { requestHeaderModifier, responseHeaderModifier, urlRewrite, requestRedirect, cors }: RouteFilter,
  { path, prefix, listener }: { readonly path: string; readonly prefix: string; readonly listener: PublicListener },
): FilterStep[] {
  const steps: FilterStep[] = [];
  const add = <K extends GeneratedKind>(name: string, kind: K, field: string, fields: FieldsOf<K>): void => {
    // Type-safe because `fields` has the type of its kind.
    steps.push({ name, kind, fields, path: `${path}.${field}` } as FilterStep);
  };
  if (requestHeaderModifier !== undefined) {
    add('request-headers', 'RequestAdaptor', 'requestHeaderModifier', { header: editOf(requestHeaderModifier) });
  }
  if (responseHeaderModifier !== undefined) {
    const finalHeader = editOf(responseHeaderModifier);
    add('response-headers', 'ResponseAdaptor', 'responseHeaderModifier', { finalHeader });
  }
  if (urlRewrite !== undefined) {
    const host = urlRewrite.hostname === undefined ? {} : { host: urlRewrite.hostname };
    add('rewrite', 'RequestAdaptor', 'urlRewrite', { ...host, ...pathChange(urlRewrite.path, prefix) });
  }
  if (requestRedirect?.path !== undefined) {
    add('redirect-path', 'RequestAdaptor', 'requestRedirect', pathChange(requestRedirect.path, prefix));
  }
  if (requestRedirect !== undefined) {
    add('redirect', 'RedirectorV2', 'requestRedirect', redirectOf(requestRedirect, listener));
  }
  if (cors !== undefined) add('cors', 'CORSAdaptor', 'cors', corsOf(cors));
  return steps;
}

/** The prefix that `ReplacePrefixMatch` replaces, or null if the matches of the rule have no single one. */
export function prefixOf({ matches }: HttpRule | GrpcRule): string | null {
  const prefixes = new Set(
    matches.map((match) =>
      'path' in match && match.path.type === 'PathPrefix' ? match.path.value.replace(/\/$/, '') : null,
    ),
  );
  const [only = null] = prefixes;
  return prefixes.size === 1 && only !== null ? decoded(only) : null;
}

/** Checks beyond the schemas. In a cluster the API server performs most of them, but not for a folder. */
export function faultOf(filters: readonly RouteFilter[], above: string, prefix: string | null): FilterFault | null {
  for (const [index, { urlRewrite, requestRedirect, requestMirror }] of filters.entries()) {
    const at = `${above}.filters[${index}]`;
    if (requestRedirect !== undefined && filters.some(({ type }) => type === 'URLRewrite')) {
      const message = 'RequestRedirect cannot be combined with URLRewrite; set `path` and `hostname` in the redirect';
      return { reason: 'IncompatibleFilters', path: at, message };
    }
    const { percent, fraction } = requestMirror ?? {};
    if (fraction !== undefined && (percent !== undefined || fraction.numerator > fraction.denominator)) {
      const message = `the fraction is ${fraction.numerator}/${fraction.denominator}; set either \`percent\`, or a \`fraction\` of at most 1`;
      return { reason: 'UnsupportedValue', path: `${at}.requestMirror.fraction`, message };
    }
    const change = (urlRewrite ?? requestRedirect)?.path;
    const message = change === undefined ? null : pathProblem(change, prefix);
    const field = urlRewrite === undefined ? 'requestRedirect' : 'urlRewrite';
    if (message !== null) return { reason: 'UnsupportedValue', path: `${at}.${field}.path`, message };
  }
  return null;
}

function pathProblem(
  { type, replaceFullPath, replacePrefixMatch }: PathModifier,
  prefix: string | null,
): string | null {
  const isFull = type === 'ReplaceFullPath';
  if ((replaceFullPath !== undefined) !== isFull || (replacePrefixMatch !== undefined) === isFull) {
    return `\`type\` is "${type}"; set only \`${isFull ? 'replaceFullPath' : 'replacePrefixMatch'}\` next to it`;
  }
  if (isFull || prefix !== null) return null;
  return '`ReplacePrefixMatch` needs all matches of the rule to have the same `PathPrefix`; give each prefix its own rule';
}

function editOf({ set, add, remove }: HeaderModifier): FieldsOf<'ResponseAdaptor'>['finalHeader'] {
  return { del: remove, set: byName(set), add: byName(add) };
}

/** If names differ only in case, the first one counts, as the specification requires. */
function byName(headers: HeaderModifier['set']): Record<string, string> {
  const firsts = new Map<string, [string, string]>();
  for (const { name, value } of headers)
    if (!firsts.has(name.toLowerCase())) firsts.set(name.toLowerCase(), [name, value]);
  return Object.fromEntries(firsts.values());
}

function pathChange(change: PathModifier | undefined, prefix: string): FieldsOf<'RequestAdaptor'> {
  if (change === undefined) return {};
  const { replaceFullPath, replacePrefixMatch = '' } = change;
  if (replaceFullPath !== undefined) return { path: { replace: decoded(replaceFullPath) || '/' } };
  return { path: { replacePrefix: { prefix, replace: decoded(replacePrefixMatch) } } };
}

/** Routes specify paths in escaped form, while our filters do their own escaping. */
function decoded(path: string): string {
  return path.includes('%') ? decodeEscapes(headerBytes(path)) : path;
}

/** Omits a standard port, so that the redirect also suits a client whose TLS ended at a load balancer. */
function redirectOf(
  { scheme, hostname, port, statusCode }: RedirectFilter,
  listener: PublicListener,
): FieldsOf<'RedirectorV2'> {
  const isStandard = listener.port === (listener.scheme === 'https' ? 443 : 80);
  const configured = {
    scheme,
    hostname,
    port: port ?? (scheme !== undefined || isStandard ? undefined : listener.port),
  };
  const given = Object.entries(configured).filter(([, value]) => value !== undefined);
  return { ...Object.fromEntries(given), statusCode, always: true };
}

/** No site has this origin (RFC 6761 6.4). An empty list would allow all. */
const noOrigin = 'https://none.invalid';

export function corsOf({
  allowOrigins,
  allowCredentials,
  allowMethods,
  allowHeaders,
  exposeHeaders,
  maxAge,
}: CorsFilter): FieldsOf<'CORSAdaptor'> {
  // With credentials the response must name the origin, which CORSAdaptor only does for patterns.
  const origins = allowOrigins.flatMap((origin) => {
    if (origin === '*') return allowCredentials ? ['http://*', 'https://*'] : [origin];
    return [origin.replace(/^(http:\/\/.*[^*]):80$|^(https:\/\/.*[^*]):443$/, '$1$2')];
  });
  return {
    enforcedBy: 'browser',
    allowedOrigins: origins.length === 0 ? [noOrigin] : origins,
    allowedMethods: allowMethods,
    allowedHeaders: allowHeaders,
    exposedHeaders: exposeHeaders,
    allowCredentials,
    maxAge: Math.min(maxAge, 86_400_000),
  };
}
