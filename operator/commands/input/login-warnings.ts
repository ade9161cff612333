// Warnings about logins that need a view of whole routes: a login in one Pipeline may have its check of claims in another,
// and may serve the hosts of many objects. A pipeline that no route uses is judged by itself.

import type { OpenProvider } from '#proxy/common/contract/authentication.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { checkLoginHosts } from './login-hosts.ts';
import { filtersOf, type RouteFilter, routesOf, type Units } from './route-filters.ts';

/** These claims describe a token or its program, so a condition on them is not meant for people. */
const programClaims: ReadonlySet<string> = new Set(['iss', 'aud', 'azp', 'appid', 'client_id', 'typ', 'token_use']);
/** At Entra ID, a stranger can open a tenant, and can then give these claims any value. */
const claimsOfTenants: ReadonlySet<string> = new Set(['roles', 'wids', 'email', 'preferred_username', 'idtyp']);
/** The condition that a warning suggests for admitting only one repository, by the host of the issuer. */
const ownerConditions: Readonly<Record<string, string>> = {
  'token.actions.githubusercontent.com': 'repository: { values: [OWNER/NAME] }',
  'gitlab.com': 'project_path: { values: [GROUP/NAME] }',
};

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
    checkStrangers(filter, filters);
    if (filter.isBearer) checkBearer(filter, filters.slice(index + 1));
    if (judgedClaims.length > 0 && verifiers.length === 0 && isWhole)
      warn(
        'SuspiciousValue',
        'claims',
        'no earlier filter of a route verifies claims, so its requests get 401; put an OIDCAdaptor, or a Validator with `jwt`, before this filter',
      );
    if (hasSeveralIssuers && judgedClaims.includes('sub') && !judgedClaims.includes('iss'))
      warn(
        'SuspiciousValue',
        'claims.sub',
        'an earlier filter accepts several issuers, which may give the same subject to different users; add a condition on `iss`',
      );
    if (hasSeveralIssuers && filter.usesConsumers)
      warn(
        'SuspiciousValue',
        '',
        'an earlier filter accepts several issuers, so no claim can name a Consumer; give the Consumers keys, or use a route for each issuer',
      );
  }
}

function checkStrangers(filter: RouteFilter, all: readonly RouteFilter[]): void {
  const { openProviders = [] } = filter;
  if (openProviders.length === 0) return;
  const index = all.indexOf(filter);
  // The conditions of the Validator that a login runs for tokens do not apply to sessions.
  const later = all.slice(index + 1).filter(({ isBearer }) => !isBearer);
  if (later.some(mayJudgeUsers)) return;
  // If the flow can jump over `filter`, an earlier filter may be an alternative to `filter`, so its conditions do not count.
  const earlier = filter.mayBeSkipped ? [] : all.slice(0, index).filter(({ isBearer }) => !isBearer);
  const claims = [...earlier, filter, ...later].flatMap((one) => one.restrictingClaims?.() ?? []);
  for (const provider of openProviders)
    if (!claims.some((claim) => provider.hasTenants !== true || !claimsOfTenants.has(claim)))
      filter.warn('AnyAccountAdmitted', provider.field, describeOpenProvider(provider, filter));
}

/** Policies and users' own code may check anything, and a Consumer is somebody whom the owner has listed. */
function mayJudgeUsers({ schema, usesConsumers }: RouteFilter): boolean {
  return usesConsumers || schema.regoField !== undefined || (schema.role === undefined && schema.identifies === true);
}

function describeOpenProvider({ host, hasTenants }: OpenProvider, { tokens }: RouteFilter): string {
  if (hasTenants === true)
    return `the keys of ${host} sign the tokens of all tenants, and anybody can open a tenant; set \`issuer\` to the issuer of your tenant, or add a condition on \`tid\` to \`claims\``;
  if (tokens !== undefined)
    return `anybody can get a token from ${host}, also one for your audience, and no condition on a claim keeps strangers out; name your own accounts, as in \`claims: { ${ownerConditions[host] ?? 'sub: { values: [SUBJECT] }'} }\``;
  return `anybody can get an account at ${host}, and this login admits every account; add a Validator with \`claims\` after it, such as \`claims: { email: { values: [ada@example.com] } }\``;
}

function checkBearer({ tokens, warn }: RouteFilter, later: readonly RouteFilter[]): void {
  for (const { claim, field } of tokens?.conditions ?? []) {
    if (programClaims.has(claim) || later.some(({ judgedClaims }) => judgedClaims?.includes(claim))) continue;
    const message = `the condition on ${claim} only applies to bearer tokens, and users with a session pass without it; to apply it to both, put a Validator with \`claims\` after the login`;
    warn('SuspiciousValue', field, message);
  }
  for (const field of tokens?.otherFields ?? []) {
    const message = `the login only runs this filter for requests with a bearer token, so other requests cannot use \`${field}\`; give those clients a route with a Validator of its own`;
    warn('SuspiciousValue', field, message);
  }
}
