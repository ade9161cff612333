// Warnings about logins that need a view of whole routes: a login in one Pipeline may have its check of claims in another,
// and may serve the hosts of many objects. A pipeline that no route uses is judged by itself.

import type { CompiledUnit } from '#operator/compile/result.ts';
import type { Authentication } from '#proxy/common/contract/authentication.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { FilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { hostText } from '#proxy/common/contract/units/host-text.ts';
import { allNodes } from '#proxy/common/contract/units/flow.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';

type Units = ReadonlyMap<string, CompiledUnit>;

interface RouteFilter extends Authentication {
  readonly schema: FilterSchema;
  readonly usesConsumers: boolean;
  /** Makes a finding for the object that has the filter. */
  readonly warn: (code: 'AnyAccountAdmitted' | 'SuspiciousValue', field: string, message: string) => void;
}

/** The pipelines that a request passes, in order, and the hosts for which it does. */
interface Route {
  readonly pipelines: readonly string[];
  readonly hosts: readonly string[];
}

export function loginWarnings(units: Units): Diagnostic[] {
  const found = new Map<string, Diagnostic>();
  const filters = new Map<string, RouteFilter[]>();
  for (const { unit } of units.values()) if (unit.kind === 'pipeline') filters.set(unit.name, filtersOf(unit, found));
  const routes = routesOf(units);
  const routed = new Set(routes.flatMap(({ pipelines }) => pipelines));
  const hostsOfLogins = new Map<RouteFilter, Set<string>>();
  for (const { pipelines, hosts } of routes) {
    const all = pipelines.flatMap((name) => filters.get(name) ?? []);
    checkRoute(all, true);
    for (const login of all.filter(({ onlyHost }) => onlyHost !== undefined))
      for (const host of hosts) getOrInsert(hostsOfLogins, login, () => new Set()).add(host);
  }
  for (const [name, own] of filters) if (!routed.has(name)) checkRoute(own, false);
  for (const [{ onlyHost, warn }, hosts] of hostsOfLogins) {
    const others = [...hosts].filter((host) => host !== onlyHost);
    if (hosts.size < 2 && !others.some((host) => host.includes('*'))) continue;
    const message = `this login also protects ${someOf(others, 3).join(', ')}, but its users return to ${onlyHost} and only get a session there; set \`cookieDomain\`, or make \`redirectURI\` a path`;
    warn('SuspiciousValue', 'redirectURI', message);
  }
  return [...found.values()];
}

/** `isWhole` is false if other pipelines, which are not in the input, may run before these filters. */
function checkRoute(filters: readonly RouteFilter[], isWhole: boolean): void {
  for (const [index, filter] of filters.entries()) {
    const { openProvider, judgedClaims = [], warn } = filter;
    const verifiers = filters.slice(0, index).filter(({ verifiesClaims }) => verifiesClaims);
    const hasSeveralIssuers = verifiers.some((one) => one.hasSeveralIssuers);
    if (openProvider !== undefined && !filters.slice(index + 1).some(mayJudgeUsers)) {
      const message = `anybody can get an account at ${openProvider.host}, and this login admits every account; add a Validator with \`claims\` after it, such as \`claims: { email: { values: [ada@example.com] } }\``;
      warn('AnyAccountAdmitted', openProvider.field, message);
    }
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

/** Policies and users' own code may check anything. */
function mayJudgeUsers({ judgedClaims = [], schema }: RouteFilter): boolean {
  return (
    judgedClaims.length > 0 ||
    schema.regoField !== undefined ||
    (schema.role === undefined && schema.identifies === true)
  );
}

/** The filters in the order of the flow. Their findings go to `found`, once for each field. */
function filtersOf(
  { name: unit, origins: [object], content }: Unit<'pipeline'>,
  found: Map<string, Diagnostic>,
): RouteFilter[] {
  const order =
    content.flow.length === 0
      ? content.filters.map(({ name }) => name)
      : allNodes(content.flow).map(({ filter }) => filter);
  return order.flatMap((name) => {
    const index = content.filters.findIndex((filter) => filter.name === name);
    const { kind = '', spec = {}, consumers } = content.filters[index] ?? {};
    const schema = filterSchemas.get(kind);
    if (schema === undefined || object === undefined) return [];
    const side = unit.endsWith('/after') ? 'afterPipeline' : 'beforePipeline';
    const list = object.kind === 'GlobalFilter' ? `spec.${side}.filters` : 'spec.filters';
    const at = object.kind === 'Filter' ? 'spec' : `${list}[${index}]`;
    const warn: RouteFilter['warn'] = (code, field, message) =>
      void found.set(
        `${unit} ${name} ${field}`,
        diagnostic(code, object, field === '' ? at : `${at}.${field}`, message),
      );
    return { ...schema.authentication?.(spec), schema, usesConsumers: consumers !== undefined, warn };
  });
}

export function routesOf(units: Units): Route[] {
  return [...units.values()].flatMap(({ unit: owner }) => {
    if (owner.kind !== 'owner') return [];
    return owner.content.rules.flatMap((name) => {
      const rule = units.get(name)?.unit;
      if (rule?.kind !== 'rule') return [];
      const listener = units.get(rule.content.listenerFilters ?? '')?.unit;
      const outer = listener?.kind === 'owner' ? (listener.content.listenerFilters?.pipelines ?? []) : [];
      const hosts = rule.content.hosts.filter(({ value }) => value !== '').map(hostText);
      return rule.content.paths.map(({ through = [], pipeline }) => ({
        pipelines: [...outer, owner.content.before, ...through, pipeline].filter((one) => one !== null),
        hosts,
      }));
    });
  });
}
