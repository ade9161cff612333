// The sites for Envoy. Each host has its own filter chain, so that it only pays for the HTTP filters that it needs.

import { address, envoy, envoyCommand, transport } from '../peers/envoy.ts';
import type { Peer } from '../peers/peer.ts';
import { allowedNetwork, allowedRate, type Extra, hsts, type Route, type Site } from './sites.ts';

const typed = (type: string, fields = {}) => ({ '@type': `type.googleapis.com/envoy.extensions.${type}`, ...fields });
const extension = (type: string, fields = {}) => ({ name: type, typed_config: typed(type, fields) });

const loggedValues = `START_TIME DOWNSTREAM_REMOTE_ADDRESS REQ(:AUTHORITY) REQ(:METHOD) REQ(:PATH) RESPONSE_CODE
  BYTES_RECEIVED BYTES_SENT DURATION REQ(REFERER) REQ(USER-AGENT) REQ(X-REQUEST-ID) UPSTREAM_CLUSTER UPSTREAM_HOST`;
const logFormat = { json_format: Object.fromEntries(loggedValues.split(/\s+/).map((name) => [name, `%${name}%`])) };

const cors = extension('filters.http.cors.v3.Cors');
const corsPolicy = typed('filters.http.cors.v3.CorsPolicy', {
  allow_origin_string_match: [{ exact: '*' }],
  allow_credentials: true,
});
const always = { default_value: { numerator: 100 } };
const allowedClients = {
  permissions: [{ any: true }],
  principals: [{ direct_remote_ip: { address_prefix: allowedNetwork.address, prefix_len: allowedNetwork.bits } }],
};
const filtersByExtra: Partial<Record<Extra, object[]>> = {
  cors: [cors],
  guarded: [
    extension('filters.http.rbac.v3.RBAC', { rules: { policies: { allowedClients } } }),
    extension('filters.http.local_ratelimit.v3.LocalRateLimit', {
      stat_prefix: 'limit',
      token_bucket: { max_tokens: allowedRate, tokens_per_fill: allowedRate, fill_interval: '1s' },
      filter_enabled: always,
      filter_enforced: always,
    }),
  ],
};

export function envoyFor(sites: readonly Site[]): Peer {
  return {
    ...envoy,
    prepare({ dir, port, upstreamPort, logFile }) {
      const listener = {
        address: address(port),
        listener_filters: [extension('filters.listener.tls_inspector.v3.TlsInspector')],
        filter_chains: sites.map((site) => filterChain(site, logFile)),
      };
      const clusters = sites.flatMap(({ routes }) => routes.map((route) => cluster(route, upstreamPort)));
      return envoyCommand(dir, { listeners: [listener], clusters });
    },
  };
}

function filterChain(site: Site, logFile: string): object {
  const { name, host, extra, routes } = site;
  const virtualHost = {
    name,
    domains: [host],
    routes: routes.map((route) => routeOf(route, extra)),
    response_headers_to_add: [{ header: { key: 'strict-transport-security', value: hsts.value } }],
    ...(extra === 'cors' && { typed_per_filter_config: { [cors.name]: corsPolicy } }),
  };
  const manager = extension('filters.network.http_connection_manager.v3.HttpConnectionManager', {
    stat_prefix: 'main',
    use_remote_address: true,
    access_log: [extension('access_loggers.file.v3.FileAccessLog', { path: logFile, log_format: logFormat })],
    http_filters: [...(filtersByExtra[extra] ?? []), extension('filters.http.router.v3.Router')],
    route_config: { virtual_hosts: [virtualHost] },
  });
  return { filter_chain_match: { server_names: [host] }, filters: [manager], ...transport(site) };
}

function routeOf({ service, path }: Route, extra: Extra): object {
  const route = { cluster: service, timeout: extra === 'timeout' ? '120s' : '60s' };
  if (extra !== 'rewrite') return { match: { prefix: path }, route };
  const pattern = { regex: `^${path}` };
  return { match: { safe_regex: pattern }, route: { ...route, regex_rewrite: { pattern, substitution: '/\\2' } } };
}

function cluster({ service, pods }: Route, port: number): object {
  const endpoints = [{ lb_endpoints: pods.map((pod) => ({ endpoint: { address: address(port, pod) } })) }];
  return { name: service, type: 'STATIC', load_assignment: { cluster_name: service, endpoints } };
}
