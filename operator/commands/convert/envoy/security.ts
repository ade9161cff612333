// The sections of a SecurityPolicy, in the order in which Envoy runs them. Defaults are those of Envoy Gateway 1.9.

import { corsOf } from '#operator/dialects/gateway-api/compile/routes/filter-steps.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { type Mapping, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { tlsPolicyOf } from './backend.ts';
import {
  addressCondition,
  headerVariable,
  headerVariableOf,
  oneOf,
  pathCondition,
  withholdCredential,
} from './conditions.ts';
import type { Field } from './field.ts';
import { claimChecks, jwt, oidc } from './logins.ts';
import { type Part, rewriter, type Scope, type Section, secretValue, setHeader, type Step } from './sections.ts';
import { mayAttach, targetsIn } from './targets.ts';

export const securitySections: readonly Section[] = [
  { path: 'cors', convert: cors },
  { path: 'extAuth', protects: true, convert: externalAuth },
  { path: 'apiKeyAuth', protects: true, convert: apiKeys },
  { path: 'basicAuth', protects: true, convert: basicAuth },
  { path: 'oidc', protects: true, convert: oidc },
  { path: 'jwt', protects: true, convert: jwt },
  { path: 'authorization', protects: true, convert: authorization },
  { path: '', protects: true, convert: remainder },
];

/**
 * Covers the whole policy, after all other sections. A field that none of them has read, such as `csrf` or a field of a
 * later version, then closes the route. Unread fields of `cors` are only skipped.
 */
function remainder(spec: Field, { object, objects }: Scope): Part {
  for (const leaf of spec.at('cors').leaves()) if (leaf.outcome.state === 'refused') leaf.skip(leaf.outcome.reason);
  if (!spec.at('mergeType').accept('StrategicMerge', 'JSONMerge')) return {};
  const routes = targetsIn(object, objects).map(({ found }) => found);
  const isAbove = (other: RawObject): boolean =>
    targetsIn(other, objects).some(
      (one) => one.target.kind === 'Gateway' && routes.some((route) => route === undefined || mayAttach(route, one)),
    );
  const parents = objects.filter((other) => other.kind === object.kind && isAbove(other));
  const isShared = ({ path }: Section): boolean => path in object.spec && parents.some((one) => path in one.spec);
  if (securitySections.some((section) => section.protects && isShared(section)))
    spec
      .at('mergeType')
      .refuse("a Gateway's policy has the same section; write the merged policy out, without `mergeType`");
  return {};
}

function cors(field: Field): Part {
  const list = (name: string): string[] => field.at(name).list() ?? [];
  const step = corsStep({
    allowOrigins: list('allowOrigins'),
    allowMethods: list('allowMethods'),
    allowHeaders: list('allowHeaders'),
    exposeHeaders: list('exposeHeaders'),
    allowCredentials: field.at('allowCredentials').flag(),
    maxAge: Math.floor((parseDuration(field.at('maxAge').text() ?? '0s') ?? 0) / 1000),
  });
  return { steps: [step] };
}

export function corsStep(settings: Parameters<typeof corsOf>[0]): Step {
  return { filter: { name: 'cors', kind: 'CORSAdaptor', ...corsOf(settings) } };
}

function externalAuth(field: Field, { object, objects }: Scope): Part {
  const isGrpc = field.at('grpc').isSet;
  const server = field.at(isGrpc ? 'grpc' : 'http');
  const reference = server.at('backendRef').isSet ? server.at('backendRef') : server.at('backendRefs').first();
  reference.at('group').accept('');
  reference.at('kind').accept('Service');
  reference.at('weight').accept(1);
  const [name = '', namespace = object.namespace] = ['name', 'namespace'].map((key) => reference.at(key).text());
  if (tlsPolicyOf({ kind: 'Service', namespace, name }, objects) !== undefined)
    reference.refuse('the Service has a BackendTLSPolicy; write a ForwardAuth with `mtls`');
  server.at('backendSettings').skip('the authorization server is called with the default settings');
  if (!field.at('failOpen').accept(false)) field.at('failOpen').skip('requests are refused while the server fails');
  field.at('recomputeRoute').accept(false);
  const headers = field.at('headersToExtAuth').list();
  const origin = `http://${name}.${namespace}.svc`;
  const maxSize = field.at('bodyToExtAuth.maxRequestBytes').number();
  const filter = {
    name: 'external-auth',
    kind: 'ForwardAuth',
    service: { name, namespace, port: reference.at('port').number() },
    ...(isGrpc ? { url: origin, protocol: 'grpc', sendHeaders: headers } : httpCheck(server, origin, headers)),
    contextExtensions: isGrpc ? extensionsOf(field.at('contextExtensions')) : undefined,
    forwardBody: maxSize === undefined ? undefined : { maxSize },
    timeout: field.at('timeout').text(),
    failureStatus: field.at('statusOnError').number() ?? 403,
  };
  return { steps: [{ filter }] };
}

/** Only values that the policy states itself are converted, and not those of a ConfigMap or Secret. */
function extensionsOf(field: Field): Mapping | undefined {
  const entries = field.items().map((extension) => {
    const name = extension.at('name').text() ?? '';
    extension.at('type').accept('Value');
    withholdCredential(name, extension.at('value'));
    return [name, extension.at('value').text()] as const;
  });
  return entries.length === 0 ? undefined : Object.fromEntries(entries);
}

function httpCheck(server: Field, origin: string, headers: readonly string[] = []): Mapping {
  const path = server.at('pathOverride').text() ?? `${server.at('path').text()?.replace(/\/$/, '') ?? ''}$request_uri`;
  return {
    url: origin + path.replace(/^(?!\/|\$request_uri)/, '/'),
    method: '$request_method',
    headers: { Host: '$http_host' },
    sendHeaders: [...new Set(['authorization', ...headers.map((name) => name.toLowerCase())])],
    copyHeaders: server.at('headersToBackend').list(),
    requireOk: true,
    envoy: true,
  };
}

/** Each key of the Secrets holds one API key. Only the names of these keys are read. */
function apiKeys(field: Field, { object, objects }: Scope): Part {
  const values = field
    .at('credentialRefs')
    .items()
    .flatMap((reference) => {
      const [name = '', namespace = object.namespace] = ['name', 'namespace'].map((key) => reference.at(key).text());
      const { data, stringData } = objects.find((one) => keyOf(one) === `Secret/${namespace}/${name}`)?.spec ?? {};
      const keys = Object.keys({ ...mappingOf(data), ...mappingOf(stringData) });
      if (keys.length === 0) reference.refuse('the names of its keys are unknown; add the Secret to the input with -f');
      return keys.map((key) => secretValue(reference, key));
    });
  const source = field.at('extractFrom').first().at('headers');
  const [header = '', ...others] = source.list() ?? [];
  if (others.length > 0 || header.toLowerCase() === 'authorization')
    source.refuse('only one header other than Authorization can be checked; use a ConsumerAuth');
  const check = { filter: { name: 'api-key', kind: 'Validator', headers: { [header]: { values } } } };
  return {
    steps: [check, ...(field.at('sanitize').flag() ? setHeader('remove-api-key', header, '') : [])],
    difference:
      'a wrong API key gets 400 instead of 401, and keys that are added to the Secret later must be listed too',
  };
}

function basicAuth(field: Field): Part {
  const users = secretValue(field.at('users'), '.htpasswd');
  return {
    steps: [
      { filter: { name: 'basic-auth', kind: 'Validator', basicAuth: { users } } },
      ...setHeader('user-name', field.at('forwardUsernameHeader').text(), headerVariable('X-Auth-User')),
    ],
  };
}

function authorization(field: Field, scope: Scope): Part {
  const actions = { Allow: { result: '' }, Deny: { respond: { status: 403 } } };
  field.accept({});
  const usual = field.at('defaultAction').choice(actions, 'Deny');
  const rules = field.at('rules').items();
  // A Validator can require claims, but a Rewriter cannot test them. So claims can only be converted if the policy denies
  // by default and has a single rule, which allows.
  const hasClaims = rules.length === 1 && rules[0]?.at('action').value === 'Allow' && usual === actions.Deny;
  const claims = hasClaims ? rules.flatMap((rule) => claimChecks(rule.at('principal.jwt'), scope)) : [];
  const steps = rules.map((rule) => {
    rule.at('name').text();
    return { when: conditionsOf(rule, scope), do: [rule.at('action').choice(actions)] };
  });
  return { steps: [rewriter('authorization', [...steps, { do: [usual] }]), ...claims] };
}

function conditionsOf(rule: Field, scope: Scope): Mapping[] {
  const [addresses, methods] = [rule.at('principal.clientCIDRs'), rule.at('operation.methods')];
  const headers = rule.at('principal.headers').items();
  for (const header of headers) withholdCredential(header.at('name').text(), header.at('values'));
  return [
    ...(addresses.isSet ? [addressCondition(addresses, addresses.list() ?? [], scope)] : []),
    ...(methods.isSet ? [{ value: '$request_method', matches: `(?i)${oneOf(methods)}` }] : []),
    ...(rule.at('operation.path').isSet ? [pathCondition(rule.at('operation.path'))] : []),
    ...headers.map((one) => ({ value: headerVariableOf(one.at('name')), matches: oneOf(one.at('values')) })),
  ];
}
