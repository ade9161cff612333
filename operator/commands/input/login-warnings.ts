// Warnings about logins that need a view of whole routes: a login in one Pipeline may have its check of claims in another,
// and may serve the hosts of many objects. A pipeline that no route uses is judged by itself.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { checkLoginHosts } from './login-hosts.ts';
import { filtersOf, type RouteFilter, routesOf, type Units } from './route-filters.ts';

/** These claims describe a token or its program, so a condition on them is not meant for people. */
const programClaims: ReadonlySet<string> = new Set(['iss', 'aud', 'azp', 'appid', 'client_id', 'typ', 'token_use']);

export function loginWarnings(units: Units): Diagnostic[] {
  const found = new Map<string, Diagnostic>();
  const filters = new Map<string, RouteFilter[]>();
  for (const { unit } of units.values()) if (unit.kind === 'pipeline') filters.set(unit.name, filtersOf(unit, found));
  const routes = routesOf(units);
  const routed = new Set(routes.flatMap(({ pipelines }) => pipelines));
  for (const { pipelines } of routes)
    checkRoute(
      pipelines.flatMap((name) => filters.get(name) ?? []),
      true,
    );
  for (const [name, own] of filters) if (!routed.has(name)) checkRoute(own, false);
  checkLoginHosts(units, routes, filters);
  return [...found.values()];
}

/** `isWhole` is false if other pipelines, which are not in the input, may run before these filters. */
function checkRoute(filters: readonly RouteFilter[], isWhole: boolean): void {
  for (const [index, filter] of filters.entries()) {
    const { judgedClaims = [], warn } = filter;
    const verifiers = filters.slice(0, index).filter(({ verifiesClaims }) => verifiesClaims);
    const hasSeveralIssuers = verifiers.some((one) => one.hasSeveralIssuers);
    if (filter.isBearer) checkBearer(filter, filters.slice(index + 1));
    if (judgedClaims.length > 0 && verifiers.length === 0 && isWhole)
      warn(
        'claims',
        'no earlier filter of a route verifies claims, so its requests get 401; put an OIDCAdaptor, or a Validator with `jwt`, before this filter',
      );
    if (hasSeveralIssuers && judgedClaims.includes('sub') && !judgedClaims.includes('iss'))
      warn(
        'claims.sub',
        'an earlier filter accepts several issuers, which may give the same subject to different users; add a condition on `iss`',
      );
    if (hasSeveralIssuers && filter.usesConsumers)
      warn(
        '',
        'an earlier filter accepts several issuers, so no claim can name a Consumer; give the Consumers keys, or use a route for each issuer',
      );
  }
}

function checkBearer({ tokens, warn }: RouteFilter, later: readonly RouteFilter[]): void {
  for (const { claim, field } of tokens?.conditions ?? []) {
    if (programClaims.has(claim) || later.some(({ judgedClaims }) => judgedClaims?.includes(claim))) continue;
    const message = `the condition on ${claim} only applies to bearer tokens, and users with a session pass without it; to apply it to both, put a Validator with \`claims\` after the login`;
    warn(field, message);
  }
  for (const field of tokens?.otherFields ?? []) {
    const message = `the login only runs this filter for requests with a bearer token, so other requests cannot use \`${field}\`; give those clients a route with a Validator of its own`;
    warn(field, message);
  }
}
