// Configures Envoy for the sites as Envoy Gateway 1.9 would: its settings of a listener, its order of filters, and its rules
// for which policy applies. It shares no code with the converter, and covers only the fields that the sites use.

import { apiKey, type Policies, type Route, type Site, type Spec, users } from './sites.ts';

type Ports = Readonly<Record<string, number>>;

const typed = (type: string, fields: object = {}): object => ({
  '@type': `type.googleapis.com/envoy.${type}`,
  ...fields,
});
const exactly = (names: readonly string[]) => ({ patterns: names.map((exact) => ({ exact, ignore_case: true })) });
const address = (port: number | undefined) => ({ socket_address: { address: '127.0.0.1', port_value: port } });

/** The filter for each section of a policy, in Envoy Gateway's order. */
const filters: Readonly<Record<string, (spec: Spec) => object>> = {
  extAuth: ({ http, headersToExtAuth }) =>
    typed('extensions.filters.http.ext_authz.v3.ExtAuthz', {
      transport_api_version: 'V3',
      allowed_headers: headersToExtAuth && exactly(headersToExtAuth),
      grpc_service: http ? undefined : { envoy_grpc: { cluster_name: 'grpc-auth' }, timeout: '10s' },
      http_service: http && {
        server_uri: { uri: 'http://http-auth', cluster: 'http-auth', timeout: '10s' },
        authorization_response: { allowed_upstream_headers: exactly(http.headersToBackend) },
      },
    }),
  apiKeyAuth: ({ extractFrom, sanitize }) =>
    typed('extensions.filters.http.api_key_auth.v3.ApiKeyAuth', {
      credentials: [{ key: apiKey, client: 'shop' }],
      key_sources: [{ header: extractFrom[0].headers[0] }],
      forwarding: { hide_credentials: sanitize },
    }),
  basicAuth: ({ forwardUsernameHeader }) =>
    typed('extensions.filters.http.basic_auth.v3.BasicAuth', {
      users: { inline_string: users },
      forward_username_header: forwardUsernameHeader,
    }),
  jwt: ({ providers: [{ name, issuer, localJWKS }] }) =>
    typed('extensions.filters.http.jwt_authn.v3.JwtAuthentication', {
      providers: {
        [name]: {
          issuer,
          local_jwks: { inline_string: localJWKS.inline },
          forward: true,
          payload_in_metadata: name,
          normalize_payload_in_metadata: { space_delimited_claims: ['scope', 'scp'] },
        },
      },
      rules: [{ match: { prefix: '/' }, requires: { provider_name: name } }],
    }),
  // Each site has one rule, whose action is the opposite of the default.
  authorization: ({ rules: [{ action, principal = {}, operation }] }) =>
    typed('extensions.filters.http.rbac.v3.RBAC', {
      rules: {
        action: action.toUpperCase(),
        policies: {
          rule: {
            permissions: [
              operation
                ? { url_path: { path: { safe_regex: { regex: `${operation.path.value}(/.*)?` } } } }
                : { any: true },
            ],
            principals: [{ and_ids: { ids: [{ any: true }, ...principalsOf(principal)] } }],
          },
        },
      },
    }),
  rateLimit({ local: { rules } }) {
    const bucket = (rule?: Spec): object => {
      const requests = rule?.['limit'].requests ?? 2 ** 32 - 1;
      return { max_tokens: requests, tokens_per_fill: requests, fill_interval: '3600s' };
    };
    const headerOf = ({ clientSelectors }: Spec): string | undefined => clientSelectors?.[0].headers[0].name;
    const selective: Spec[] = rules.filter(headerOf);
    return typed('extensions.filters.http.local_ratelimit.v3.LocalRateLimit', {
      stat_prefix: 'limit',
      enable_x_ratelimit_headers: 'DRAFT_VERSION_03',
      filter_enabled: { default_value: { numerator: 100 } },
      filter_enforced: { default_value: { numerator: 100 } },
      token_bucket: bucket(rules.find((rule: Spec) => !selective.includes(rule))),
      always_consume_default_token_bucket: false,
      rate_limits: selective
        .map(headerOf)
        .map((name) => ({ actions: [{ request_headers: { header_name: name, descriptor_key: name } }] })),
      descriptors: selective.map((rule) => ({ entries: [{ key: headerOf(rule) }], token_bucket: bucket(rule) })),
    });
  },
};

function principalsOf({ clientCIDRs = [], headers = [], jwt }: Spec): object[] {
  const networks = clientCIDRs.map((cidr: string) => ({
    remote_ip: { address_prefix: cidr.split('/')[0], prefix_len: cidr.split('/')[1] },
  }));
  const hasScope = (scope: string, key: string): object => ({
    metadata: {
      filter: 'envoy.filters.http.jwt_authn',
      path: [{ key: jwt.provider }, { key }],
      value: { list_match: { one_of: { string_match: { exact: scope } } } },
    },
  });
  return [
    ...(networks.length === 0 ? [] : [{ or_ids: { ids: networks } }]),
    ...(jwt?.claims ?? []).map(({ name, values }: Spec) => ({
      metadata: {
        filter: 'envoy.filters.http.jwt_authn',
        path: [{ key: jwt.provider }, { key: name }],
        value: { string_match: { exact: values[0] } },
      },
    })),
    ...headers.map(({ name, values }: Spec) => ({ header: { name, string_match: { exact: values[0] } } })),
    ...(jwt?.scopes ?? []).map((scope: string) => ({
      or_ids: { ids: [hasScope(scope, 'scope'), hasScope(scope, 'scp')] },
    })),
  ];
}

export function envoyConfig(sites: readonly Site[], listeners: Ports, services: Ports): object {
  const http2 = typed('extensions.upstreams.http.v3.HttpProtocolOptions', {
    explicit_http_config: { http2_protocol_options: {} },
  });
  const clusters = Object.entries(services).map(([name, port]) => ({
    name,
    load_assignment: { cluster_name: name, endpoints: [{ lb_endpoints: [{ endpoint: { address: address(port) } }] }] },
    typed_extension_protocol_options:
      name === 'grpc-auth' ? { 'envoy.extensions.upstreams.http.v3.HttpProtocolOptions': http2 } : {},
  }));
  const all = sites.map((site) => ({
    address: address(listeners[site.host]),
    listener_filters: site.client?.['proxyProtocol'] && [
      {
        name: 'proxy',
        typed_config: typed('extensions.filters.listener.proxy_protocol.v3.ProxyProtocol', {
          allow_requests_without_proxy_protocol: site.client['proxyProtocol'].optional,
        }),
      },
    ],
    filter_chains: [{ filters: [{ name: 'http', typed_config: connectionManager(site) }] }],
  }));
  return { static_resources: { listeners: all, clusters } };
}

const constant = (name: string): string => name.replaceAll(/(?<=.)(?=[A-Z])/g, '_').toUpperCase();

function connectionManager(site: Site): object {
  const { path = {}, headers = {}, clientIPDetection } = site.listener?.client ?? site.client ?? {};
  const { set = [], remove = [] } = headers.earlyRequestHeaders ?? {};
  const mutations = [
    ...set.map(({ name, value }: Spec) => ({
      append: { header: { key: name, value }, append_action: 'OVERWRITE_IF_EXISTS_OR_ADD' },
    })),
    ...remove.map((name: string) => ({ remove: name })),
  ];
  const early = typed('extensions.http.early_header_mutation.header_mutation.v3.HeaderMutation', { mutations });
  const policies = site.routes.map((route) => sectionsOf(site, route));
  // Every route has its own filters, which are off for the other routes.
  const own = Object.entries(filters).flatMap(([section, filterOf]) =>
    policies.flatMap((policy, index) =>
      section in policy
        ? [{ name: `${section}/${index}`, disabled: true, typed_config: filterOf(policy[section]) }]
        : [],
    ),
  );
  return typed('extensions.filters.network.http_connection_manager.v3.HttpConnectionManager', {
    stat_prefix: site.host,
    server_header_transformation: 'PASS_THROUGH',
    use_remote_address: clientIPDetection === undefined,
    original_ip_detection_extensions: clientIPDetection && [
      {
        name: 'xff',
        typed_config: typed('extensions.http.original_ip_detection.xff.v3.XffConfig', {
          xff_num_trusted_hops: Math.max(0, clientIPDetection.xForwardedFor.numTrustedHops - 1),
          skip_xff_append: false,
        }),
      },
    ],
    normalize_path: true,
    upgrade_configs: [{ upgrade_type: 'websocket' }],
    merge_slashes: path.disableMergeSlashes !== true,
    path_with_escaped_slashes_action: constant(path.escapedSlashesAction ?? 'UnescapeAndRedirect'),
    common_http_protocol_options: {
      headers_with_underscores_action: constant(headers.withUnderscoresAction ?? 'RejectRequest'),
    },
    early_header_mutation_extensions: mutations.length === 0 ? [] : [{ name: 'early', typed_config: early }],
    http_filters: [
      { name: 'cors', typed_config: typed('extensions.filters.http.cors.v3.Cors') },
      ...own,
      {
        name: 'router',
        typed_config: typed('extensions.filters.http.router.v3.Router', { suppress_envoy_headers: true }),
      },
    ],
    route_config: {
      virtual_hosts: [
        {
          name: site.host,
          domains: ['*'],
          routes: site.routes.flatMap((route, index) => routesOf(route, index, policies[index] ?? {})),
        },
      ],
    },
  });
}

/** Of each kind, the most specific policy applies. With `mergeType`, it keeps the other sections of its parent. */
function sectionsOf(site: Site, route: Route): Spec {
  const ofKind = (kind: keyof Policies): Spec | undefined => {
    const parent = site.listener?.[kind] ?? site[kind];
    return route[kind]?.['mergeType'] === undefined ? (route[kind] ?? parent) : { ...parent, ...route[kind] };
  };
  return { ...ofKind('security'), ...ofKind('traffic'), ...(route.cors && { cors: route.cors }) };
}

function actionOf({ rewrite, service = 'app', filter: { directResponse, urlRewrite = {} } = {} }: Route): object {
  if (directResponse !== undefined) {
    const { statusCode = 200, body, contentType, header } = directResponse;
    const headers = [...(contentType ? [{ name: 'content-type', value: contentType }] : []), ...(header?.set ?? [])];
    return {
      direct_response: {
        status: statusCode,
        body_format: body && { text_format_source: { inline_string: body.inline } },
      },
      response_headers_to_add: headers.map(({ name, value }) => ({
        header: { key: name, value },
        append_action: 'OVERWRITE_IF_EXISTS_OR_ADD',
      })),
    };
  }
  const substituting = (spec?: Spec) =>
    spec && { pattern: { regex: spec['pattern'] }, substitution: spec['substitution'] };
  const { path, hostname } = urlRewrite;
  return {
    route: {
      cluster: service,
      prefix_rewrite: rewrite,
      regex_rewrite: substituting(path?.replaceRegexMatch),
      host_rewrite_header: hostname?.header,
      host_rewrite_path_regex: substituting(hostname?.pathRegex),
      append_x_forwarded_host: hostname !== undefined,
    },
  };
}

function routesOf(route: Route, index: number, policy: Spec): object[] {
  const { prefix, regexp, method, header } = route;
  const enabled = Object.keys(filters).filter((section) => section in policy);
  const cors =
    policy['cors'] &&
    typed('extensions.filters.http.cors.v3.CorsPolicy', {
      allow_origin_string_match: policy['cors'].allowOrigins.map((exact: string) => ({ exact })),
      allow_methods: policy['cors'].allowMethods.join(', '),
      max_age: String(Number.parseInt(policy['cors'].maxAge)),
      forward_not_matching_preflights: false,
    });
  const routeFor = (...headers: object[]): object => ({
    match: {
      ...(regexp ? { safe_regex: { regex: regexp } } : prefix === '/' ? { prefix } : { path_separated_prefix: prefix }),
      headers: [...headers, ...(header === undefined ? [] : [{ name: header, string_match: { exact: 'true' } }])],
    },
    ...actionOf(route),
    typed_per_filter_config: {
      cors,
      ...Object.fromEntries(
        enabled.map((section) => [`${section}/${index}`, typed('config.route.v3.FilterConfig', { config: {} })]),
      ),
    },
  });
  if (method === undefined) return [routeFor()];
  // A rule with a CORS filter and a method gets a second route, for its preflights.
  const withMethod = (exact: string): object => ({ name: ':method', string_match: { exact } });
  return [
    routeFor(withMethod(method)),
    ...(cors ? [routeFor(withMethod('OPTIONS'), { name: 'origin', present_match: true })] : []),
  ];
}
