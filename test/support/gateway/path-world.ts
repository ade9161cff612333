// A gateway with every kind of route and matcher for `/admin`, next to an open `/`. The host selects the kind, and the
// name of the responding server shows the routing decision.

import { get } from '../clients/answers.ts';
import { startEchoUpstream } from '../servers/echo-upstream.ts';
import { hostRule, ingress, service } from '../fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route } from '../fixtures/manifests.ts';
import { nginxIngress, seenBy } from './nginx-world.ts';
import { reservePort } from '../ports.ts';
import { startWorld } from './world.ts';

type Fields = Readonly<Record<string, unknown>>;

/** Hosts on which `/admin` and all below it go to the server `admin`, and the rest to `app`. */
export const guardedHosts = ['ordered', 'radix', 'ingress', 'nginx', 'gateway', 'pool', 'rewriter'];
/** Hosts that send what follows `/in` to `/public/`. */
export const rewritingHosts = ['prefix', 'regexp', 'pattern', 'adaptor', 'replacer', 'target', 'base'];

export type PathWorld = Awaited<ReturnType<typeof startPathWorld>>;

export async function startPathWorld() {
  const rest = new AsyncDisposableStack();
  const [http, https, own] = [await reservePort(), await reservePort(), await reservePort()];
  const [app, admin] = [rest.use(await startEchoUpstream('app')).port, rest.use(await startEchoUpstream('admin')).port];
  const objects = [
    ...service('app', app),
    ...service('admin', admin),
    ...kubernetesRoutes(http),
    ...servers(own),
    ...pipelines(app, admin),
  ];
  const operatorFlags = { 'ingress-ports': `${http},${https}`, 'nginx-class': 'nginx' };
  const world = rest.use(await startWorld({ operatorFlags, manifests: { 'all.yaml': manifest(...objects) } }));
  const portOf = (host: string): number => (['ingress', 'nginx', 'gateway'].includes(host) ? http : own);
  return {
    world,
    portOf,
    /** The server's name and the target that it got, the status and location of a redirect, or else the status. */
    async outcome(host: string, target: string): Promise<string> {
      const answer = await world.ask(portOf(host), get(target, host));
      if (answer.status !== 200) return [answer.status, ...(answer.headers.get('location') ?? [])].join(' ');
      const { server, url } = seenBy(answer);
      return `${server} ${url}`;
    },
    [Symbol.asyncDispose]: () => rest.disposeAsync(),
  };
}

function kubernetesRoutes(port: number): Fields[] {
  const apiVersion = 'gateway.networking.k8s.io/v1';
  const paths = { '/admin': 'admin', '/': 'app' };
  const listeners = [{ name: 'http', port, protocol: 'HTTP' }];
  const rules = Object.entries(paths).map(([value, name]) => ({
    matches: [{ path: { value } }],
    backendRefs: [{ name, port: 80 }],
  }));
  const spec = { parentRefs: [{ name: 'edge' }], hostnames: ['gateway'], rules };
  return [
    ingress('ingress', { rules: [hostRule('ingress', paths)] }),
    nginxIngress('nginx', {}, { paths }),
    { apiVersion, kind: 'Gateway', metadata: { name: 'edge' }, spec: { gatewayClassName: 'easegress', listeners } },
    { apiVersion, kind: 'HTTPRoute', metadata: { name: 'gateway' }, spec },
  ];
}

function servers(port: number): Fields[] {
  const server = (name: string, hosts: Readonly<Record<string, readonly Fields[]>>, more: Fields = {}): Fields => {
    const rules = Object.entries(hosts).map(([host, paths]) => ({ host, paths }));
    return object('HTTPServer', name, { address: '127.0.0.1', port, rules, ...more });
  };
  const guarded = [route('/admin/', 'admin', { path: '/admin' }), route('/', 'app')];
  const filtered = [
    'pool',
    'rewriter',
    'mock',
    'limiter',
    'redirector',
    'adaptor',
    'replacer',
    'target',
    'base',
    'template',
  ];
  const ordered = {
    ordered: guarded,
    open: [route('/', 'app')],
    written: [route('/fetch/https://', 'admin'), route('/', 'app')],
    layered: [route('/private/', 'admin'), route('/', 'mock')],
    printer: [route('/in', 'printer', { rewriteTarget: '/out' })],
    stripped: [route('/in/', 'app', { rewriteTarget: '/' }), route('/cut/', 'trimmer')],
    login: [{ pathRegexp: '^/t/[^/]*/(.*)', rewriteTarget: '/$1', backend: 'login' }],
    prefix: [route('/in', 'app', { rewriteTarget: '/public/' })],
    regexp: [{ pathRegexp: '^/in/?(.*)', rewriteTarget: '/public/$1', backend: 'app' }],
    ...Object.fromEntries(filtered.map((name) => [name, [route('/', name)]])),
  };
  const radix = {
    radix: ['/admin', '/admin/*', '/*'].map((path) => ({ path, backend: path === '/*' ? 'app' : 'admin' })),
    pattern: [{ path: '/in*', rewriteTarget: '/public/{EG_WILDCARD}', backend: 'app' }],
  };
  const asSent = {
    sent: guarded,
    'sent-pool': [route('/', 'pool')],
    'sent-prefix': ordered.prefix,
    'sent-stripped': ordered.stripped,
  };
  return [
    server('ordered', ordered),
    server('radix', radix, { routerKind: 'RadixTree' }),
    server('sent', asSent, { pathMatching: 'AsSent' }),
  ];
}

function pipelines(app: number, admin: number): Fields[] {
  const pool = (port: number, path = ''): Fields => ({ servers: [{ url: `http://127.0.0.1:${port}${path}` }] });
  const proxy = (name: string, ...pools: Fields[]): Fields => ({ name, kind: 'Proxy', pools });
  const before = (name: string, filter: Fields, ...pools: Fields[]): Fields =>
    pipeline(name, [{ name: 'first', ...filter }, proxy('proxy', pool(app), ...pools)]);
  const urls = [{ url: { exact: '/admin', prefix: '/admin/' } }];
  const mark = {
    when: [{ value: '$uri', matches: '^/admin(/|$)' }],
    do: [{ requestHeader: { name: 'X-To', value: 'admin' } }],
  };
  const marked = { ...pool(admin), filter: { headers: { 'X-To': { exact: 'admin' } } } };
  const retarget = { when: [{ value: '$request_uri', matches: '^/in/?(.*)' }], do: [{ target: '/public/$1' }] };
  const policies = [{ name: 'one', limitForPeriod: 1, limitRefreshPeriod: '1h', timeoutDuration: '0s' }];
  return [
    pipeline('app', [proxy('proxy', pool(app))]),
    pipeline('admin', [proxy('proxy', pool(admin))]),
    pipeline('pool', [proxy('proxy', pool(app), { ...pool(admin), filter: { urls } })]),
    pipeline('base', [proxy('proxy', pool(app, '/public'))]),
    before('rewriter', { kind: 'Rewriter', steps: [mark] }, marked),
    before('target', { kind: 'Rewriter', steps: [retarget] }),
    before('login', {
      kind: 'ForwardAuth',
      url: `http://127.0.0.1:${admin}/`,
    }),
    before('mock', { kind: 'Mock', rules: [{ match: { pathPrefix: '/admin' }, code: 403 }] }),
    before('limiter', { kind: 'RateLimiter', policies, defaultPolicyRef: 'one', urls }),
    before('printer', {
      kind: 'RequestAdaptor',
      template: 'path: {replace: "{{ .req.NormalizedPath }}{{ .req.SentTarget }}"}',
    }),
    before('redirector', { kind: 'Redirector', match: '^/admin', replacement: '/login', statusCode: 302 }),
    before('trimmer', { kind: 'RequestAdaptor', path: { trimPrefix: '/cut' } }),
    before('adaptor', { kind: 'RequestAdaptor', path: { addPrefix: '/public' } }),
    before('replacer', {
      kind: 'RequestAdaptor',
      path: { regexpReplace: { regexp: '^(?:/in/?|/)(.*)', replace: '/public/$1' } },
    }),
    before('template', {
      kind: 'RequestAdaptor',
      template: 'path: {replace: {{ printf "/public%s" .req.URL.Path | toJson }} }',
    }),
  ];
}
