// Filters that are attached to Ingresses, routes, classes and Gateways, with real requests.

import { once } from 'node:events';
import { WebSocket } from 'ws';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  attaching,
  edge,
  edgeGateway,
  edgeRoute,
  globalFilter,
  keyCheck,
  ourClass,
} from '#test/support/fixtures/attached.ts';
import { backend, hostRule, ingress } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, mock, object, pipeline } from '#test/support/fixtures/manifests.ts';
import { call, has, returns, wasmModule, when } from '#test/support/fixtures/wasm-modules.ts';
import { nginxIngress, type NginxWorld, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { loadRouter } from '#test/support/harness/router.ts';
import { sha256Hex } from '#proxy/common/primitives/crypto/digest.ts';
import { explainWhy } from '#operator/admin/explain/explain.ts';

const key = 'X-Key: key';
const challenge = '/.well-known/acme-challenge/token';
const login = attaching('Pipeline/login');
const group = 'easegress.megaease.com';

/** Appends its name and the path that it sees to the header X-Seen. */
const noting = (name: string) => ({
  kind: 'Rewriter',
  steps: [{ do: [{ requestHeader: { name: 'X-Seen', value: `\${http_x_seen}${name}$uri;` } }] }],
});
const plain = (name: string, meta = {}, path = '/') =>
  ingress(name, { rules: [hostRule(name, { [path]: 'app', [`=${challenge}`]: 'other' })] }, meta);
const toPipeline = (host: string) => {
  const resource = { apiGroup: group, kind: 'Pipeline', name: 'hello' };
  return { rules: [{ host, http: { paths: [{ path: '/', pathType: 'Prefix', backend: { resource } }] } }] };
};
const office = { 'whitelist-source-range': '10.0.0.0/8' };
const inOffice = 'X-Forwarded-For: 10.0.0.1';
const canary = { canary: 'true', 'canary-weight': '100' };
const locations = 'location /text { return 200 "secret"; } location /pass { proxy_pass http://other.default.svc:80; }';
const module = wasmModule(when(has('X-Bad'), call('host_resp_set_status_code', 403)), returns(0));

let gateway: NginxWorld;
beforeAll(async () => {
  const objects = [
    pipeline('login', [{ name: 'key', ...keyCheck }]),
    pipeline('broken', [{ name: 'key', kind: 'Nothing' }]),
    mock('hello', 'hello'),
    object('Filter', 'note', noting('own')),
    object('Filter', 'wasm', { kind: 'WasmHost', code: module.toString('base64'), timeout: '10s' }),
    { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'users' }, stringData: { auth: 'ann:{PLAIN}secret' } },
    plain('open'),
    plain('plain', login),
    plain('wasm', attaching('Filter/wasm')),
    plain('missing', attaching('Pipeline/login, Filter/none')),
    plain('invalid', attaching('Pipeline/broken')),
    plain('misspelt', { annotations: { 'easegress.megaease.com/filter': 'Pipeline/login' } }),
    plain('rewrite', attaching('filter/note', { 'easegress.ingress.kubernetes.io/rewrite-target': '/new' }), '/old'),
    ingress('fallback', { defaultBackend: backend('app') }, login),
    ingress('resource', toPipeline('resource'), login),
    nginxIngress('nginx-resource', office, { ...login, spec: toPipeline('nginx-resource') }),
    nginxIngress(
      'nginx-rewrite',
      { 'rewrite-target': '/new/$1' },
      { ...attaching('Filter/note'), paths: { '~/old/(.*)': 'app' } },
    ),
    nginxIngress('office', { ...office, 'enable-cors': 'true' }, login),
    nginxIngress('any', { ...office, satisfy: 'any', 'auth-type': 'basic', 'auth-secret': 'users' }, login),
    nginxIngress('stable', { 'server-alias': 'alias' }, login),
    nginxIngress('canary', canary, { host: 'stable', paths: { '/': 'other' } }),
    nginxIngress('unchecked', {}),
    nginxIngress('checked-canary', canary, { ...login, host: 'unchecked', paths: { '/': 'other' } }),
    nginxIngress(
      'pages',
      { ...office, 'default-backend': 'errors', 'custom-http-errors': '400,403' },
      { ...login, paths: { '/': 'gone' } },
    ),
    nginxIngress('snippet', { 'server-snippet': locations }, login),
    nginxIngress('rootless', { 'server-snippet': locations }, { ...login, paths: { '/app': 'app' } }),
  ];
  gateway = await startNginxWorld(objects, { 'nginx-snippets': 'true' });
});
afterAll(() => gateway[Symbol.asyncDispose]());

const seen = async (host: string, target = '/') => seenBy(await gateway.ask(host, target)).headers['x-seen'];

describe('the annotation', () => {
  it.each([
    ['plain', '/', 'app /'],
    ['unknown-host', '/', 'app /'],
    ['resource', '/', '200'],
    ['nginx-resource', '/', '200'],
    ['any', '/', 'app /'],
    ['stable', '/', 'other /'],
    ['alias', '/', 'other /'],
    ['pages', '/', 'errors /'],
    ['snippet', '/text', '200'],
    ['snippet', '/pass', 'other /pass'],
    ['rootless', '/text', '200'],
    ['rootless', '/pass', 'other /pass'],
  ])('guards %s%s', async (host, target, served) => {
    expect(await gateway.outcome(host, target, inOffice)).toBe('400');
    expect(await gateway.outcome(host, target, inOffice, key)).toBe(served);
  });

  it.each([
    ['missing', 'AttachedFilterNotFound'],
    ['invalid', 'AttachedFilterNotFound'],
    ['misspelt', 'InvalidAnnotation'],
  ])('closes all but challenges if it is %s', async (host, code) => {
    expect(await gateway.outcome(host, '/', key)).toBe('503');
    expect(await gateway.outcome(host, challenge)).toBe(`other ${challenge}`);
    expect(gateway.world.findings(`Ingress ${host}`)).toEqual([expect.stringContaining(code)]);
  });

  it('runs after address lists, logins and CORS', async () => {
    for (const host of ['office', 'pages', 'nginx-resource']) expect(await gateway.outcome(host, '/')).toBe('403');
    expect(await gateway.outcome('any', '/', key)).toBe('401');
    expect((await gateway.world.ask(gateway.http, 'OPTIONS / HTTP/1.1\r\nHost: office\r\n\r\n')).status).toBe(204);
    expect((await gateway.ask('office', '/', inOffice)).headers.get('access-control-allow-origin')).toEqual(['*']);
  });

  it.each(['rewrite', 'nginx-rewrite'])('precedes the %s', async (host) => {
    expect(await seen(host, '/old/a')).toBe('own/old/a;');
    expect(await gateway.outcome(host, '/old/a%20b?c')).toBe('app /new/a%20b?c');
  });

  it('sends no requests to a canary if they would skip its filters', async () => {
    expect(await gateway.outcome('unchecked', '/')).toBe('app /');
    expect(gateway.world.findings('Ingress checked-canary')).toContain('CanaryNotServed spec.rules[0].http.paths[0]');
  });

  it('guards a WebSocket', async () => {
    const open = (headers = {}) =>
      new WebSocket(`ws://127.0.0.1:${gateway.http}/`, { headers: { Host: 'stable', ...headers } });
    await expect(once(open(), 'open')).rejects.toThrow('400');
    const socket = open({ 'X-Key': 'key' });
    await once(socket, 'open');
    socket.send('hello');
    expect(String((await once(socket, 'message'))[0])).toContain('hello');
    socket.terminate();
  });

  it('precedes a login that needs a variable of a snippet, with a warning', async () => {
    const keys = { 'auth-url': `http://127.0.0.1:${gateway.http}/$team`, 'configuration-snippet': 'set $team admins;' };
    const rules = [
      { match: { path: '/admins' }, code: 403 },
      { match: {}, code: 200 },
    ];
    await gateway.world.write(
      'late.yaml',
      manifest(
        nginxIngress('late', keys, login),
        object('Filter', 'verdict', { kind: 'Mock', rules }),
        ingress('verdict', { rules: [hostRule('', { '/': 'app' })] }, attaching('Filter/verdict')),
      ),
    );
    expect([await gateway.outcome('late', '/'), await gateway.outcome('late', '/', key)]).toEqual(['400', '403']);
    expect(gateway.world.findings('Ingress late')).toContain('AnnotationDiffers metadata.annotations');
    await gateway.world.remove('late.yaml');
  });

  it('is an error on a Service, also in the class nginx', async () => {
    const service = {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'marked', ...login },
      spec: { ports: [{ port: 80 }] },
    };
    await gateway.world.write(
      'marked.yaml',
      manifest(service, nginxIngress('marked', {}, { paths: { '/': 'marked' } })),
    );
    expect(gateway.world.findings('Ingress marked').join()).toContain('ForeignProtection');
    await gateway.world.remove('marked.yaml');
  });

  it('continues after a WebAssembly module unless that has responded', async () => {
    expect(await gateway.outcome('wasm', '/')).toBe('app /');
    expect(await gateway.outcome('wasm', '/', 'X-Bad: 1')).toBe('403');
  });
});

describe('a GlobalFilter with targets', () => {
  const everything = [ourClass, { kind: 'IngressClass', name: 'nginx' }, edge];
  const solving = (value: string) => ({ matches: [{ path: { type: 'Exact', value } }] });
  const urlRewrite = { path: { type: 'ReplaceFullPath', replaceFullPath: '/admin' } };
  const apply = (...filters: Record<string, unknown>[]) =>
    gateway.world.write(
      'global.yaml',
      manifest(
        edgeGateway(gateway.http),
        edgeRoute('route', {
          filters: [{ type: 'ExtensionRef', extensionRef: { group, kind: 'Filter', name: 'note' } }],
        }),
        edgeRoute('solver', solving(challenge)),
        edgeRoute('no-solver', { ...solving(`${challenge}2`), filters: [{ type: 'URLRewrite', urlRewrite }] }),
        ...filters,
      ),
    );

  it('runs once, from the outside in and by name, as the console says', async () => {
    const listener = { ...edge, sectionName: 'one' };
    await apply(
      globalFilter('c', [listener, edge, ourClass], noting('c')),
      globalFilter('b', [edge], noting('b')),
      globalFilter('a', [listener], noting('a')),
    );
    expect(await seen('one')).toBe('b/;c/;a/;own/;');
    expect(await seen('two')).toBe('b/;c/;own/;');
    expect(await seen('rewrite', '/old')).toBe('c/old;own/old;');
    expect(await seen('unchecked')).toBeUndefined();

    const why = await explainWhy({ ...gateway.world.control, loadRouter }, { url: `http://two:${gateway.http}/` });
    const steps = 'bad' in why ? [] : why.answers[0]?.steps.filter(({ layer }) => layer === 'pipeline');
    expect(steps?.map(({ objects }) => objects[0]?.name)).toEqual(['b', 'c', 'note', 'route']);
  });

  it.each([
    ['guards', keyCheck, '400'],
    ['closes, while it is invalid,', { kind: 'Nothing' }, '503'],
  ])('%s all but challenges until it is deleted', async (_, filter, status) => {
    await apply(globalFilter('all', everything, filter));
    for (const host of ['open', 'unchecked', 'one']) expect(await gateway.outcome(host, '/')).toBe(status);
    expect(await gateway.outcome('open', challenge)).toBe(`other ${challenge}`);
    expect(await gateway.outcome('one', challenge)).toBe(`app ${challenge}`);
    expect(await gateway.outcome('one', `${challenge}2`)).toBe(status);
    await apply();
    expect(await gateway.outcome('open', '/')).toBe('app /');
  });

  const resourceMetadata = { resource: 'https://shop.test', authorizationServers: ['https://login.test'] };
  const api = { openapi: '3.1.0', info: { title: 'a', version: '1' }, paths: { '/a': { get: { responses: {} } } } };

  it.each([
    ['ConsumerAuth', { keyFrom: [{ query: 'key' }] }, { '/a': '401', '/a?key=key-of-acme': 'app /a' }],
    ['OpenAPIValidator', { document: JSON.stringify(api) }, { '/b': '404', '/a': 'app /a' }],
    ['WAF', { loadOwaspCrs: false, ipBlocker: { blacklist: ['127.0.0.0/8'] } }, { '/a': '403' }],
    [
      'Validator',
      { jwt: { algorithm: 'HS256', secret: 'ab'.repeat(32) }, resourceMetadata },
      { '/a': '401', '/.well-known/oauth-protected-resource': '200' },
    ],
    ['AIGatewayProxy', {}, { '/v1/models': '200' }],
  ])('runs %s after an edit, as the annotation does', async (kind, fields, outcomes) => {
    await apply(globalFilter('all', [ourClass, edge]));
    const filter = { kind, ...fields };
    const providers = [{ name: 'local', providerType: 'ollama', baseURL: `http://127.0.0.1:${gateway.http}` }];
    await apply(
      object('Consumer', 'acme', { keys: [{ sha256: sha256Hex('key-of-acme') }] }),
      object('AIGatewayController', 'models', {
        providers,
        models: [{ name: 'chat', targets: [{ provider: 'local', model: 'a' }] }],
      }),
      globalFilter('all', [ourClass, edge], filter),
      object('Filter', 'single', filter),
      nginxIngress('single', {}, attaching('Filter/single')),
    );
    for (const host of ['open', 'one', 'single'])
      for (const [target, outcome] of Object.entries(outcomes))
        expect(await gateway.outcome(host, target), host + target).toBe(outcome);
  });

  it('keeps a key out of the log if the request is redirected to HTTPS before any filter has run', async () => {
    await apply(
      object('Filter', 'appid', { kind: 'ConsumerAuth', keyFrom: [{ query: 'appid' }] }),
      nginxIngress('secure', { 'force-ssl-redirect': 'true' }, attaching('Filter/appid')),
    );
    expect(await gateway.outcome('secure', '/redirected?appid=key-of-acme&page=7')).toMatch(/^308/);
    expect(await gateway.world.logged('/redirected')).toMatchObject({ 'url.query': 'appid=***&page=7' });
  });

  it('answers from its cache only after the checks of the route', async () => {
    await apply(
      globalFilter('cache', everything, { kind: 'Cache', memoryCache: { expiration: '1h', shareAuthenticated: true } }),
    );
    await gateway.ask('plain', '/cached', key, 'X-Seen: first');
    expect(seenBy(await gateway.ask('plain', '/cached', key)).headers['x-seen']).toBe('first');
    expect(await gateway.outcome('plain', '/cached')).toBe('400');
  });

  it('runs `afterPipeline` from the inside out, and after refusals only with `fallthrough`', async () => {
    const after = (name: string, always: boolean) => ({
      afterPipeline: { filters: [{ name, kind: 'ResponseAdaptor', header: { add: { 'X-After': name } } }] },
      fallthrough: { pipeline: always },
    });
    const marks = async (host: string, ...fields: string[]) =>
      (await gateway.ask(host, '/', ...fields)).headers.get('x-after');
    const outer = globalFilter('a', everything, {}, { ...after('a', true), beforePipeline: undefined });
    await apply(outer, globalFilter('b', everything, noting('b'), after('b', false)));
    for (const host of ['plain', 'stable', 'one']) expect(await marks(host, key)).toEqual(['b', 'a']);
    expect(await marks('plain')).toEqual(['a']);
    await apply(outer, globalFilter('b', everything, keyCheck, after('b', true)));
    expect(await marks('open')).toEqual(['a']);
  });
});
