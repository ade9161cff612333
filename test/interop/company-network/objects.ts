// The objects of a gateway that makes every kind of outside call. Each pipeline serves the path of its name.

interface Servers {
  /** The fields of an OIDCAdaptor. */
  readonly login: object;
  readonly directoryURL: string;
  /** PEM of a CA that has signed none of the servers' certificates. */
  readonly otherCa: string;
}

const to = (url: string, pool = {}, filter = {}) => ({
  kind: 'Proxy',
  pools: [{ servers: [{ url }], useEnvProxy: true, ...pool }],
  ...filter,
});

const object = (kind: string, name: string, spec: object) => ({
  apiVersion: 'easegress.megaease.com/v1alpha1',
  kind,
  metadata: { name },
  spec,
});

const code = `export default async (request) => {
  const url = new URL(request.url).searchParams.get('url');
  if (url === null) return Response.json(process.env);
  return fetch(url).catch((error) => new Response(String(error.cause ?? error)));
}`;

export function manifestsFor({ login, directoryURL, otherCa }: Servers): string {
  const service = to('http://shop.team:8000');
  const pipelines = {
    service: [service],
    dual: [to('http://dual.corp.test:8000', { useEnvProxy: false })],
    direct: [to('https://site.far.test', { useEnvProxy: false })],
    pool: [to('https://site.far.test', { healthCheck: { uri: '/health', interval: '1s' } })],
    http2: [to('https://site.far.test', { protocol: 'http2' })],
    cleartext: [to('http://site.far.test')],
    pinned: [to('https://site.far.test', {}, { mtls: { rootCertBase64: btoa(otherCa) } })],
    refused: [to('https://refused.far.test')],
    auth: [{ kind: 'ForwardAuth', url: 'https://api.far.test/auth' }, service],
    token: [
      { kind: 'Validator', oauth2: { tokenIntrospect: { endPoint: 'https://api.far.test/introspect' } } },
      service,
    ],
    v1: [{ kind: 'AIGatewayProxy' }],
  };
  const paths = [
    ...Object.keys(pipelines).map((name) => ({ pathPrefix: `/${name}`, backend: name })),
    { pathPrefix: '/', backend: 'login' },
  ];
  const secure = { https: true, autoCert: true, rules: [{ host: 'shop.example.com', paths }] };
  return [
    object('HTTPServer', 'web', { port: 8000, rules: [{ paths }] }),
    object('HTTPServer', 'secure', { port: 443, ...secure }),
    object('HTTPServer', 'clients', { port: 444, caCertBase64: btoa(otherCa), ...secure }),
    object('AutoCertManager', 'acme', { email: 'admin@example.com', directoryURL }),
    object('AIGatewayController', 'models', {
      providers: [{ name: 'hosted', providerType: 'openai', baseURL: 'https://models.far.test', apiKey: 'key' }],
      models: [{ name: 'chat', targets: [{ provider: 'hosted', model: 'small' }] }],
    }),
    object('ServiceRegistry', 'eureka', { type: 'eureka', endpoints: ['https://registry.far.test/eureka'] }),
    object('FunctionSpec', 'fetch', { runtime: 'inline', source: { inline: code }, route: { path: '/fetch' } }),
    ...Object.entries({ ...pipelines, login: [{ kind: 'OIDCAdaptor', ...login }, service] }).map(([name, filters]) =>
      object('Pipeline', name, { filters: filters.map((filter) => ({ name: filter.kind.toLowerCase(), ...filter })) }),
    ),
  ]
    .map((each) => JSON.stringify(each))
    .join('\n---\n');
}
