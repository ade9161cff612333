// The access phase of a route: address rules and authentication. By default a request must pass all of them; with
// `satisfy: any` one is enough.

import { type Condition, splitAuthUrl } from '#proxy/filters/schemas.ts';
import { asksOwnHost, withServer } from './auth-server.ts';
import type { Flow } from './flow.ts';
import type { Action, FilterFields, Step } from './origins.ts';
import { requestHeader, type Route } from './route.ts';

export const allAddresses = ['0.0.0.0/0', '::/0'];

const refuse: Action = { respond: { status: 403, reason: 'the client address is not allowed' } };

/** Snippets cannot set a variable with a hyphen. */
const admitted = 'access-granted';

/** What authentication needs to know about a path. Everything else is omitted, so that paths can share pipelines. */
export interface AccessPlace {
  /** `no-auth-locations` lists the path. */
  readonly isPublic?: true;
  /** The host of the rule, if it is the authentication server. */
  readonly host?: string;
  /** Gives the path its own pipeline, because cached verdicts must not apply to other paths. */
  readonly path?: string;
}

export function accessPlace(route: Readonly<Route>, host: string, path: string): AccessPlace | undefined {
  if (route.publicPaths.some((prefix) => path.startsWith(prefix))) return { isPublic: true };
  const external = route.authentication.find(isExternal);
  if (external === undefined) return undefined;
  return { ...(asksOwnHost(String(external['url'])) ? { host } : {}), ...('cache' in external ? { path } : {}) };
}

interface Where {
  readonly access?: AccessPlace | undefined;
  readonly variables: Readonly<Record<string, string>>;
}

/** Admitted requests continue with the steps named `next`. The caller adds them, starting with the returned actions. */
export function addAccess(flow: Flow, route: Readonly<Route>, place: Where, next: string): Action[] {
  const { addressRules, authentication, satisfyAny } = route;
  const configured = authentication.find(isExternal);
  if (authentication.length === 0 || place.access?.isPublic === true) {
    flow.steps('addresses', addressSteps(addressRules, false, refuse));
    // On these paths the backend checks credentials itself, but it may trust the other headers.
    const identity = copiedHeaders(route).filter((name) => !/^(authorization|cookie)$/i.test(name));
    return identity.flatMap((name) => [requestHeader(name, ''), requestHeader(name.replaceAll('-', '_'), '')]);
  }
  const basic = authentication.find((filter) => !isExternal(filter));
  const external = configured === undefined ? undefined : placed(configured, route, place);
  const needsUser = basic !== undefined && /\$\{?remote_user/i.test(JSON.stringify(route));
  if (satisfyAny) addAlternatives(flow, addressRules, { basic, external, needsUser }, next);
  else {
    flow.steps('addresses', addressSteps(addressRules, false, refuse));
    // Save the user name, because it must outlive the header that it comes from.
    if (needsUser) flow.steps('user', [{ do: [assign('remote_user', '$remote_user')] }]);
    for (const filter of [basic, external]) if (filter !== undefined) flow.filter(filter);
  }
  return [];
}

/** Keeps the password of basic authentication from the backend. */
export function passwordRemoval(route: Readonly<Route>, { access }: Where): Action[] {
  if (access?.isPublic === true || route.authentication.every(isExternal)) return [];
  const isReplaced = copiedHeaders(route).some((name) => name.toLowerCase() === 'authorization');
  return isReplaced ? [] : [requestHeader('Authorization', '')];
}

function copiedHeaders({ authentication }: Readonly<Route>): string[] {
  const copied = authentication.find(isExternal)?.['copyHeaders'];
  return Array.isArray(copied) ? copied.map(String) : [];
}

interface Alternatives {
  readonly basic: FilterFields | undefined;
  readonly external: FilterFields<'ForwardAuth'> | undefined;
  /** Something reads `$remote_user`. */
  readonly needsUser: boolean;
}

/** Every request goes through the external filter, which removes forged identity headers even if it calls no server. */
function addAlternatives(flow: Flow, rules: Route['addressRules'], alternatives: Alternatives, next: string): void {
  const { basic, external, needsUser } = alternatives;
  const admit = assign(admitted, '1');
  flow.steps('addresses', addressSteps(rules, true, admit));
  if (basic !== undefined) {
    // The user has no name until the password has been checked.
    const hide = needsUser ? [assign('claimed-user', '$remote_user'), assign('remote_user', '')] : [];
    const reveal = needsUser ? [assign('remote_user', '${claimed-user}')] : [];
    const skip: Step = { when: [{ value: `\${${admitted}}` }], do: [{ result: 'result0' }] };
    flow.steps('user', [{ do: [...hide, requestHeader('X-Auth-User', '')] }, skip], {
      result0: external?.name ?? next,
    });
    flow.filter(basic, external === undefined ? {} : { invalid: external.name });
    flow.steps('verified', [{ do: external === undefined ? reveal : [...reveal, admit] }]);
  }
  if (external === undefined) return;
  const { skipIf } = external;
  flow.filter({ ...external, skipIf: `${typeof skipIf === 'string' ? skipIf : ''}\${${admitted}}` });
}

/** The external filter with its server, and with the headers that describe the client's certificate. */
function placed(
  filter: FilterFields<'ForwardAuth'>,
  route: Readonly<Route>,
  { access, variables }: Where,
): FilterFields<'ForwardAuth'> {
  const url = withServer(String(filter['url']), { ...variables, host: access?.host });
  const certificate = route.requestHeaders.flatMap(({ requestHeader: header }) =>
    header !== undefined && /^ssl-client-[\w-]+$/i.test(header.name) ? [[header.name, header.value] as const] : [],
  );
  // ingress-nginx sends the host without its port.
  const host = URL.parse(splitAuthUrl(url)?.origin ?? '')?.hostname ?? '';
  const configured = Object.entries(filter['headers'] ?? {});
  // Units do not keep the order of a map, so only the last spelling of a name may remain.
  const last = new Map(
    [['Host', host] as const, ...certificate, ...configured].map((one) => [one[0].toLowerCase(), one]),
  );
  return { ...filter, url, headers: Object.fromEntries(last.values()) };
}

function isExternal(filter: FilterFields): filter is FilterFields<'ForwardAuth'> {
  return 'url' in filter;
}

function assign(name: string, value: string): Action {
  return { set: { name, value } };
}

/** Steps that take `action` for the addresses which the rules allow, or which they deny. */
export function addressSteps(rules: Route['addressRules'], allowed: boolean, action: Action): Step[] {
  if (rules.length > maxDirectRules) return manyAddressSteps(rules, allowed, action);
  return rules.flatMap((own, index) => {
    const { allow, networks } = own;
    if (allow !== allowed) return [];
    const earlier = rules.slice(0, index).flatMap((rule) => (rule.allow === allow ? [] : rule.networks));
    const when: Condition[] = [];
    if (earlier.length > 0) when.push({ value: '$remote_addr', within: earlier, not: true });
    if (networks !== allAddresses) when.push({ value: '$remote_addr', within: networks });
    return [{ when, do: [action], origin: own.origin }];
  });
}

/**
 * Up to this many address rules get a step each. Such a step repeats all earlier networks, so size grows quadratically.
 */
const maxDirectRules = 8;

/** The first rule that matches decides, so it is the last to set the variable. */
function manyAddressSteps(rules: Route['addressRules'], allowed: boolean, action: Action): Step[] {
  const decide = (value: string): Action[] => [{ set: { name: 'address-rule', value } }];
  return [
    { do: decide('') },
    ...rules.toReversed().map(({ allow, networks }) => ({
      when: networks === allAddresses ? [] : [{ value: '$remote_addr', within: networks }],
      do: decide(allow === allowed ? '1' : ''),
    })),
    { when: [{ value: '${address-rule}' }], do: [action], origin: rules.at(-1)?.origin },
  ];
}
