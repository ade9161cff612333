// ErrorPages on classes, Gateways and single routes, with real requests.

import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ownGroup } from '#operator/resources/index.ts';
import { createCompiler } from '#test/support/extensions.ts';
import {
  attaching,
  edge,
  edgeGateway,
  edgeRoute,
  globalFilter,
  keyCheck,
  ourClass,
} from '#test/support/fixtures/attached.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { nginxIngress, type NginxWorld, seenBy, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { listen } from '#test/support/ports.ts';

const pagesOf = (name: string, page = {}) => ({ kind: 'ErrorPages', pages: [{ body: `${name} \${status}`, ...page }] });
const lostPage = pagesOf('lost', { body: { valueFrom: { configMapKeyRef: { name: 'absent', key: 'page' } } } });
const to = (name: string, backend: string, meta = {}) =>
  ingress(name, { rules: [hostRule(name, { '/status': backend })] }, meta);
const nginxClass = { kind: 'IngressClass', name: 'nginx' };

/** Responds with the status in the last segment of the path, and with the type in the header X-Type. */
const failing = createServer(({ url = '', headers }, response) => {
  const fields = { 'Content-Type': headers['x-type'] ?? 'text/plain', 'Retry-After': '7', ETag: '"a"' };
  response.setHeader('Content-Security-Policy', "default-src 'none'");
  if (!url.endsWith('/hang')) response.writeHead(Number(url.split('/').at(-1)) || 404, fields).end('original');
});

let gateway: NginxWorld;
beforeAll(async () => {
  await listen(failing);
  const errors = { service: { name: 'errors', port: 80 }, path: '/${status}.html' };
  const broken = { service: { name: 'failing', port: 80 }, path: '/500' };
  const json = { contentType: 'application/json', body: '{"path": "${uri}"}' };
  const ofClass = { ...pagesOf('class'), excludedContentTypes: ['*+json'] };
  gateway = await startNginxWorld([
    ...service('failing', (failing.address() as AddressInfo).port),
    service('empty', 1)[0] ?? {},
    globalFilter('pages', [ourClass, nginxClass], ofClass),
    object('BackendPolicy', 'all', { targetRefs: [ourClass], compression: {} }),
    object('Filter', 'key', keyCheck),
    object('Filter', 'own', pagesOf('own', { codes: ['400-404'] })),
    object('Filter', 'ours', pagesOf('ours', { from: 'gateway' })),
    object('Filter', 'rendered', { kind: 'ErrorPages', pages: [errors] }),
    object('Filter', 'broken', { kind: 'ErrorPages', pages: [{ ...broken, codes: [404], body: 'spare' }, broken] }),
    object('Filter', 'typed', { kind: 'ErrorPages', pages: [{ body: '<p>${uri}</p>' }, json] }),
    object('Filter', 'lost', lostPage),
    pipeline('lost', [{ name: 'pages', ...lostPage }]),
    to('lost-filter', 'failing', attaching('Filter/lost')),
    to('lost-pipeline', 'failing', attaching('Pipeline/lost')),
    to('plain', 'failing'),
    to('empty', 'empty'),
    to('closed', 'failing', attaching('Filter/none')),
    to('login', 'failing', attaching('Filter/key, Filter/own')),
    to('slow', 'failing', attaching('Filter/ours', { 'easegress.ingress.kubernetes.io/proxy-timeout': '20ms' })),
    ...['ours', 'rendered', 'broken', 'typed'].map((name) => to(name, 'failing', attaching(`Filter/${name}`))),
    nginxIngress('nginx', { 'proxy-body-size': '1', 'rewrite-target': '/502' }, { paths: { '/status': 'failing' } }),
  ]);
  const add = [{ name: 'Content-Security-Policy', value: "frame-ancestors 'none'" }];
  const rule = {
    matches: [{ path: { value: '/status' } }],
    filters: [{ type: 'ResponseHeaderModifier', responseHeaderModifier: { add } }],
    backendRefs: [{ name: 'failing', port: 80 }],
  };
  const own = { rules: [{ host: 'server', paths: [route('/status', 'last')] }] };
  const proxy = { name: 'proxy', kind: 'Proxy', pools: [{ service: { name: 'failing', port: 80 } }] };
  const reference = (name: string) => ({
    type: 'ExtensionRef',
    extensionRef: { group: ownGroup, kind: 'Filter', name },
  });
  const listeners = Object.entries({
    filtered: ['own'],
    guarded: ['key', 'own'],
    'lost-listener': ['lost'],
    'lost-global': [],
  }).map(([name, filters]) => ({
    name,
    hostname: name,
    port: gateway.http,
    protocol: 'HTTP',
    filters: { requests: filters.map(reference) },
  }));
  const more = [
    edgeGateway(gateway.http),
    { ...edgeGateway(0), metadata: { name: 'filtering' }, spec: { gatewayClassName: 'easegress', listeners } },
    { ...edgeRoute('filtered'), spec: { parentRefs: [{ name: 'filtering' }], rules: [rule] } },
    globalFilter('lost', [{ kind: 'Gateway', name: 'filtering', sectionName: 'lost-global' }], lostPage),
    edgeRoute('route', rule),
    globalFilter('of-gateway', [edge], pagesOf('gateway')),
    globalFilter('of-listener', [{ ...edge, sectionName: 'two' }], pagesOf('listener', { codes: [404] })),
    server('server', gateway.http, [], own),
    pipeline('last', [proxy, { name: 'pages', ...pagesOf('last') }]),
  ];
  await gateway.world.write('more.yaml', manifest(...more));
});
afterAll(async () => {
  failing.close().closeAllConnections();
  await gateway[Symbol.asyncDispose]();
});

it.each([
  ['a success', 'plain', '/status/200', '200: original'],
  ['an error of the backend', 'plain', '/status/500', '500: class 500'],
  ['a Service without endpoints', 'empty', '/status', '503: class 503'],
  ['a closed route', 'closed', '/status', '503: class 503'],
  ['a path without a route', 'plain', '/', '404: class 404'],
  ['a host without a route', 'unknown', '/', '404: class 404'],
  ['a rewritten request of the class nginx', 'nginx', '/status', '502: class 502'],
  ['a refusal of an earlier filter', 'login', '/status/200', '400: own 400'],
  ['a timeout', 'slow', '/status/hang', '504: ours 504'],
  ["a backend's error, if the nearer page is for the gateway's", 'ours', '/status/504', '504: class 504'],
  ['a route of a Gateway', 'one', '/status/500', '500: gateway 500'],
  ['a listener without a matching route', 'one', '/', '404: gateway 404'],
  ['a listener with its own page', 'two', '/status/404', '404: listener 404'],
  ['a listener without a page for the status', 'two', '/status/500', '500: gateway 500'],
  ['a filter of a listener', 'filtered', '/status/404', '404: own 404'],
  ['a filter of a listener without a matching route', 'filtered', '/', '404: own 404'],
  ["a refusal of a listener's earlier filter", 'guarded', '/status/200', '400: own 400'],
  ...['lost-filter', 'lost-pipeline', 'lost-listener', 'lost-global'].flatMap((host) => [
    [`a success behind the missing page of ${host}`, host, '/status/200', '200: original'],
    [`an error behind the missing page of ${host}`, host, '/status/404', '404: 404 Not Found\n'],
  ]),
  ['a filter after the Proxy', 'server', '/status/500', '500: last 500'],
  ['a path that an HTTPServer lacks', 'server', '/', '404: '],
  ['a failed Service with a spare page', 'broken', '/status/404', '404: spare'],
  ['a failed Service without one', 'broken', '/status/403', '403: original'],
])('handles %s', async (_, host, path, expected) => {
  const { status, body } = await gateway.ask(host, path);
  expect(`${status}: ${body}`).toBe(expected);
});

it('keeps the headers of the status, and drops those of the old body', async () => {
  const { headers, body } = await gateway.ask('plain', '/status/429', 'Accept-Encoding: gzip');
  expect(body).toBe('class 429');
  expect(['retry-after', 'etag', 'content-encoding', 'content-type'].map((name) => headers.get(name)?.[0])).toEqual([
    '7',
    undefined,
    undefined,
    'text/html; charset=utf-8',
  ]);
});

it.each([
  ['plain', '/status/404', undefined],
  ['one', '/status/404', ["frame-ancestors 'none'"]],
  ['broken', '/status/403', ["default-src 'none'"]],
])("drops the backend's Content-Security-Policy together with its body: %s", async (host, path, expected) => {
  expect((await gateway.ask(host, path)).headers.get('content-security-policy')).toEqual(expected);
});

it('covers a body that is too large, and sends no body for HEAD', async () => {
  const ask = (text: string) => gateway.world.ask(gateway.http, text);
  expect((await ask('POST /status HTTP/1.1\r\nHost: nginx\r\nContent-Length: 2\r\n\r\nab')).body).toBe('class 413');
  expect(await ask('HEAD /status/500 HTTP/1.1\r\nHost: rendered\r\n\r\n')).toMatchObject({ status: 500, body: '' });
});

it('leaves excluded types alone', async () => {
  expect((await gateway.ask('plain', '/status/400', 'X-Type: application/problem+json')).body).toBe('original');
});

it('chooses by Accept, and keeps the text of the request as text', async () => {
  const path = '/status/<b>"x/404';
  expect((await gateway.ask('typed', path)).body).toBe('<p>/status/&#60;b&#62;&#34;x/404</p>');
  const { body, headers } = await gateway.ask('typed', path, 'Accept: application/json, text/html');
  expect(JSON.parse(body)).toEqual({ path });
  expect(headers.get('vary')).toContain('Accept');
});

it("asks a Service for the page, without the client's credentials", async () => {
  const answer = await gateway.ask('rendered', '/status/503', 'Cookie: a=b', 'Authorization: c', 'Accept: text/html');
  const { url, headers } = seenBy(answer);
  expect([answer.status, url, headers['cookie'], headers['authorization']]).toEqual([
    503,
    '/503.html',
    undefined,
    undefined,
  ]);
  expect(headers).toMatchObject({ 'x-code': '503', 'x-format': 'text/html', 'x-original-uri': '/status/503' });
  expect(headers['accept-encoding']).toBe('identity');
});

it("gives a tenant's Gateway no pages for the hosts of others", () => {
  const listeners = ['mine', '*.all', undefined].map((hostname, at) => ({
    name: `l${at}`,
    hostname,
    port: 8080,
    protocol: 'HTTP',
  }));
  const wide = { ...edgeGateway(8080), spec: { gatewayClassName: 'easegress', listeners } };
  const objects = objectsFromYaml(manifest(wide, globalFilter('pages', [edge], pagesOf('a'))));
  const hostnames = (tenancy: 'strict' | 'trusted') =>
    createCompiler({ portMode: 'files', tenancy, hostRecord: [] })
      .update(objects.map((raw) => ({ type: 'upsert', object: raw })))
      .upserts.flatMap(({ unit }) => (unit.kind === 'owner' ? (unit.content.errorPages?.hostnames ?? []) : []));
  expect(hostnames('trusted')).toEqual(['mine', '*.all', '']);
  expect(hostnames('strict')).toEqual(['mine']);
});
