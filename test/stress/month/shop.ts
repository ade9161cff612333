// The live routes, which last for the whole month. Each edited object is a function of its revision, and shows that
// revision in a response header, so that clients can tell when an edit has arrived.

import { ingressController } from '#operator/dialects/ingress/resources/class.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { consumer } from '#test/support/fixtures/consumers.ts';
import { gatewayApiObject, opaqueSecret } from '#test/support/fixtures/envoy-manifests.ts';
import { backend, hostRule, ingress, tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { object, pipeline } from '#test/support/fixtures/manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import type { LoginServer } from '#test/support/servers/login-server.ts';
import { host as siteHost } from '../chaos/mixed-manifests.ts';
import type { Namespace } from './namespace.ts';
import type { Deployment } from './pods.ts';
import { podPorts, service } from './services.ts';

export interface Shop {
  readonly namespace: Namespace;
  /** The port of the objects for plain HTTP. */
  readonly port: number;
  readonly login: LoginServer;
  /** The Pods of `web` roll. Those of `chat` stay, because some of their WebSockets last for the whole month. */
  readonly web: Deployment;
  readonly chat: Deployment;
  /** The requests for /k/1 at `hosts.limits` that each proxy admits in the whole month. */
  readonly allowance: number;
}

export const hosts = {
  site: siteHost,
  login: 'shop.test',
  api: 'api.gateway.test',
  workflow: 'workflow.test',
  limits: 'limits.test',
  quota: 'quota.test',
  partner: 'partner.test',
  shared: 'shared.test',
};
/** The DNS name of the partner's server. */
export const partnerName = 'api.partner.test';
/**
 * The lifetime of the provider's tokens. As with real tokens, it exceeds the difference between the proxies' clocks, or
 * one proxy would take the other's fresh tokens for expired.
 */
export const tokenSeconds = 40;
export const authority = testAuthority('month');
export const secrets = ['certificate', 'credentials'];
export const maxConcurrent = 4;
export const fleetLimit = 4;

/** Objects come before those that refer to them. */
export function shopObjects(shop: Shop): Mapping[] {
  const { port, login, web, chat } = shop;
  const listener = { name: 'http', protocol: 'HTTP', port, hostname: '*.gateway.test' };
  const paths = [{ pathRegexp: '^/orders/(?P<id>\\d+)$', backend: 'workflow' }];
  const partner = { url: `http://${partnerName}:${podPorts.preview}` };
  const toPartner = [{ pathPrefix: '/', backendPool: { servers: [partner] } }];
  return [
    {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'IngressClass',
      metadata: { name: 'easegress' },
      spec: { controller: ingressController },
    },
    gatewayApiObject('GatewayClass', 'easegress', { controllerName: ingressController }),
    gatewayApiObject('Gateway', 'edge', {
      gatewayClassName: 'easegress',
      listeners: [{ ...listener, allowedRoutes: { namespaces: { from: 'All' } } }],
    }),
    certificate('first.test'),
    opaqueSecret('credentials', { shop: login.shop.client_secret, app: login.client.client_secret }),
    service('web'),
    web.slice,
    service('chat'),
    chat.slice,
    object('Plan', 'large', { quota: { requestsPerMonth: 100_000_000 } }),
    consumer('paying', { plan: 'large' }),
    object('Filter', 'authorize', { kind: 'ForwardAuth', url: `${partner.url}/authorize` }),
    ...editedRoutes.flatMap(({ objects }) => objects(0, shop)),
    object('HTTPServer', 'workflow', { port, rules: [{ host: hosts.workflow, paths }] }),
    object('HTTPServer', 'partner', { port, rules: [{ host: hosts.partner, paths: toPartner }] }),
  ];
}

/** The certificate of all hosts. It also has `marker` as a name. */
export function certificate(marker: string): Mapping {
  return tlsSecret('certificate', authority.server(...Object.values(hosts), marker));
}

export interface EditedRoute {
  /** Responses from `url` have this status, and the revision in `X-Revision-NAME`. */
  readonly name: string;
  readonly url: string;
  readonly status: number;
  readonly objects: (revision: number, shop: Shop) => Mapping[];
}

export const editedRoutes: readonly EditedRoute[] = [
  { name: 'site', url: `http://${hosts.site}/k/0`, status: 200, objects: site },
  { name: 'api', url: `http://${hosts.api}/k/0`, status: 200, objects: api },
  { name: 'gateway', url: `http://${hosts.api}/k/0`, status: 200, objects: gatewayFilter },
  { name: 'login', url: `http://${hosts.login}/k/0`, status: 302, objects: loginSite },
  { name: 'workflow', url: `http://${hosts.workflow}/orders/0`, status: 200, objects: workflow },
  { name: 'limits', url: `http://${hosts.limits}/k/0`, status: 200, objects: limits },
  { name: 'quota', url: `http://${hosts.quota}/k/0`, status: 401, objects: quota },
];

function site(revision: number): Mapping[] {
  const paths = Object.entries({
    '/': backend('web'),
    '/ws': backend('chat'),
    '/grpc.chaos.Echo': { service: { name: 'web', port: { name: 'grpc' } } },
    [`/campaign-${revision}`]: backend('web'),
  }).map(([path, to]) => ({ path, pathType: 'Prefix', backend: to }));
  const policy = { circuitBreaker: {}, outlierDetection: {}, maxConcurrentRequests: 5000 + revision };
  return [
    object('BackendPolicy', 'web', { targetRefs: [{ kind: 'Service', name: 'web' }], ...policy }),
    ...filteredIngress('site', revision, [], { host: hosts.site, http: { paths } }),
  ];
}

function api(revision: number): Mapping[] {
  const set = [{ name: 'X-Revision-api', value: String(revision) }];
  const filters = [
    extensionRef('Filter', 'authorize'),
    { type: 'ResponseHeaderModifier', responseHeaderModifier: { set } },
  ];
  return [httpRoute(hosts.api, filters)];
}

function gatewayFilter(revision: number): Mapping[] {
  const targetRefs = [{ group: 'gateway.networking.k8s.io', kind: 'Gateway', name: 'edge' }];
  return [object('GlobalFilter', 'edge', { targetRefs, beforePipeline: { filters: [stamp('gateway', revision)] } })];
}

function loginSite(revision: number, { login }: Shop): Mapping[] {
  return filteredIngress('login', revision, [
    {
      name: 'login',
      kind: 'OIDCAdaptor',
      clientId: login.shop.client_id,
      clientSecret: credential('shop'),
      discovery: `${login.issuer}/.well-known/openid-configuration`,
      redirectURI: `https://${hosts.login}/callback`,
    },
  ]);
}

/** Gets a service token, places an order, pays for it after a slow check, and merges the responses. */
function workflow(revision: number, { login }: Shop): Mapping[] {
  const proxy = (name: string, pool: Mapping) => ({
    name,
    kind: 'Proxy',
    pools: [{ ...pool, timeout: `${60 + revision}s` }],
  });
  const filters = [
    stamp('workflow', revision),
    proxy('provider', { servers: [{ url: login.issuer }] }),
    proxy('check', { servers: [{ url: `http://127.0.0.1:${podPorts.preview}` }] }),
    proxy('web', { service: { name: 'web', port: 80 } }),
    { name: 'join', kind: 'JSONMerger', parts: [{ namespace: 'order' }, { namespace: 'payment' }] },
  ];
  const form = {
    grant_type: 'client_credentials',
    client_id: login.client.client_id,
    client_secret: credential('app'),
  };
  const headers = { Authorization: 'Bearer {{ .responses.token.JSONBody.access_token }}' };
  const echo = (body: Mapping) => ({ method: 'POST', path: '/echo', headers, body });
  const flow = [
    { filter: 'stamp' },
    { filter: 'provider', namespace: 'token', reuse: '20s', request: { method: 'POST', path: '/token', form } },
    { filter: 'web', namespace: 'order', request: echo({ order: '{{ .params.id }}' }) },
    { filter: 'check', namespace: 'check', request: { path: '/authorize' } },
    {
      filter: 'web',
      alias: 'bank',
      namespace: 'payment',
      request: echo({ paid: '{{ .responses.order.JSONBody.order }}' }),
    },
    { filter: 'join' },
  ];
  return [pipeline('workflow', filters, { flow })];
}

function limits(revision: number, { allowance }: Shop): Mapping[] {
  return filteredIngress('limits', revision, [
    limiter('monthly', '/k/1', { limitForPeriod: allowance }),
    limiter('fleet', '/k/2', { limitForPeriod: fleetLimit, scope: 'fleet', limitBy: { header: 'X-Client' } }),
    limiter('concurrent', '/events', { limitForPeriod: 1_000_000, maxConcurrent }),
  ]);
}

function quota(revision: number): Mapping[] {
  return filteredIngress('quota', revision, [{ name: 'key', kind: 'ConsumerAuth' }]);
}

function filteredIngress(
  name: keyof typeof hosts,
  revision: number,
  filters: readonly Mapping[],
  rule = hostRule(hosts[name], { '/': 'web' }),
): Mapping[] {
  const annotations = ingressAnnotations({ filters: `Pipeline/${name}`, 'proxy-timeout': `${60 + revision}s` });
  const tls = [{ hosts: [hosts[name]], secretName: 'certificate' }];
  return [
    pipeline(name, [stamp(name, revision), ...filters]),
    ingress(name, { ingressClassName: 'easegress', tls, rules: [rule] }, { annotations }),
  ];
}

export function ingressAnnotations(values: Readonly<Record<string, string>>): Record<string, string> {
  const entries = Object.entries({ 'ssl-redirect': 'false', ...values });
  return Object.fromEntries(entries.map(([key, value]) => [`easegress.ingress.kubernetes.io/${key}`, value]));
}

/** Leads from the shop's Gateway to the Service `web` of the route's namespace. */
export function httpRoute(host: string, filters: readonly Mapping[]): Mapping {
  return gatewayApiObject('HTTPRoute', 'web', {
    parentRefs: [{ name: 'edge', namespace: 'shop' }],
    hostnames: [host],
    rules: [{ filters, backendRefs: [{ name: 'web', port: 80 }] }],
  });
}

export function extensionRef(kind: string, name: string): Mapping {
  return { type: 'ExtensionRef', extensionRef: { group: 'easegress.megaease.com', kind, name } };
}

/** A limit per day for one path. */
export function limiter(name: string, path: string, policy: Mapping): Mapping {
  const policies = [{ name, limitRefreshPeriod: '24h', timeoutDuration: '0s', ...policy }];
  return { name, kind: 'RateLimiter', policies, urls: [{ url: { exact: path }, policyRef: name }] };
}

export function stamp(name: string, revision: number): Mapping {
  return { name: 'stamp', kind: 'ResponseAdaptor', finalHeader: { set: { [`X-Revision-${name}`]: String(revision) } } };
}

function credential(key: string): Mapping {
  return { valueFrom: { secretKeyRef: { name: 'credentials', key } } };
}
