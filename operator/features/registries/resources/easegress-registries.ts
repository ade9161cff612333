// Easegress has a kind for each product, such as ConsulServiceRegistry. This translates them to a ServiceRegistry, with
// the defaults of Easegress. Unknown fields and invalid values pass through, so that the schema reports them.

import { isMapping, type Mapping } from '#proxy/common/primitives/mapping.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { serviceRegistryKind } from './service-registry.ts';

const translations: Readonly<Record<string, (fields: Mapping) => Mapping>> = {
  ConsulServiceRegistry: ({ address, scheme, datacenter, namespace, serviceTags, token, ...rest }) => ({
    ...rest,
    type: 'consul',
    endpoints: [urlOf(scheme, address ?? '127.0.0.1:8500')],
    ...section('auth', { token }),
    ...section('consul', { datacenter, namespace, serviceTags }),
  }),
  // Changes are watched, so nothing is cached.
  EtcdServiceRegistry: ({ prefix, cacheTimeout: _unused, ...rest }) => ({
    ...rest,
    type: 'etcd',
    ...section('etcd', { prefix }),
  }),
  EurekaServiceRegistry: ({ endpoints = ['http://127.0.0.1:8761/eureka'], ...rest }) => ({
    ...rest,
    type: 'eureka',
    ...withoutLogin(endpoints),
  }),
  NacosServiceRegistry: ({ servers, namespace, username, password, ...rest }) => ({
    ...rest,
    type: 'nacos',
    endpoints: Array.isArray(servers) ? servers.map(nacosUrl) : servers,
    ...section('auth', { username, password }),
    ...section('nacos', { namespace }),
  }),
  ZookeeperServiceRegistry: ({ zkservices = ['127.0.0.1:2181'], conntimeout = '6s', prefix = '/', ...rest }) => ({
    ...rest,
    type: 'zookeeper',
    endpoints: zkservices,
    timeout: conntimeout,
    zookeeper: { prefix },
  }),
};

export function isEasegressRegistry(kind: string): boolean {
  return Object.hasOwn(translations, kind);
}

/** Converts the document, or the `spec` of a custom resource, to that of a ServiceRegistry. */
export function serviceRegistryOf(kind: string, document: Mapping): Mapping {
  const translate = (fields: Mapping): Mapping => translations[kind]?.(withoutUnset(fields)) ?? fields;
  const { apiVersion, kind: _kind, metadata, spec, ...fields } = document;
  // EaseMesh writes the fields beside `metadata`.
  if (apiVersion === 'mesh.megaease.com/v1alpha1' && spec === undefined) {
    const { group, version } = serviceRegistryKind;
    return { apiVersion: `${group}/${version}`, kind: 'ServiceRegistry', metadata, spec: translate(fields) };
  }
  return {
    ...(isMapping(spec) ? { ...document, spec: translate(spec) } : translate(document)),
    kind: 'ServiceRegistry',
  };
}

/** Easegress ignores the case of field names, and its manual has these spellings. */
const spellings: ReadonlyMap<string, string> = new Map([
  ['connTimeout', 'conntimeout'],
  ['Prefix', 'prefix'],
]);

/** Go writes absent values as empty ones. */
function withoutUnset(fields: Mapping): Mapping {
  const entries = Object.entries(fields).filter(([, value]) => (value ?? '') !== '');
  return Object.fromEntries(entries.map(([name, value]) => [spellings.get(name) ?? name, value]));
}

function section(name: string, fields: Mapping): Mapping {
  const kept = withoutUnset(fields);
  return Object.keys(kept).length === 0 ? {} : { [name]: kept };
}

function urlOf(scheme: unknown, address: unknown): unknown {
  if (typeof address !== 'string' || address.includes('://')) return address;
  return `${typeof scheme === 'string' ? scheme : 'http'}://${address}`;
}

function nacosUrl(server: unknown): unknown {
  if (!isMapping(server)) return server;
  const { scheme, ipAddr, port = 8848, contextPath = '/nacos' } = withoutUnset(server);
  if (typeof ipAddr !== 'string' || typeof port !== 'number' || typeof contextPath !== 'string') return server;
  return urlOf(scheme, `${joinHostPort(ipAddr, port)}/${contextPath.replace(/^\//, '')}`);
}

/** Eureka clients put the user and password in the URL. */
function withoutLogin(endpoints: unknown): Mapping {
  if (!Array.isArray(endpoints)) return { endpoints };
  let auth: Mapping = {};
  const bare = endpoints.map((endpoint: unknown) => {
    const url = typeof endpoint === 'string' ? URL.parse(endpoint) : null;
    if (url === null || url.username === '') return endpoint;
    auth = { username: unescape(url.username), password: unescape(url.password) };
    return url.origin + url.pathname;
  });
  return { endpoints: bare, ...section('auth', auth) };
}

function unescape(text: string): string {
  return new URLSearchParams(`text=${text.replaceAll('+', '%2B').replaceAll('&', '%26')}`).get('text') ?? text;
}
