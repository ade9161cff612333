// What MCP clients need of ordinary filters: metadata that leads to the login, and sessions that stay on their server.

import { SignJWT } from 'jose';
import { afterAll, expect, it } from 'vitest';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { serveLocally } from '#test/support/servers/spans.ts';

const startServer = (name: string) =>
  serveLocally(({ headers }, response) => {
    response.writeHead(200, { 'Mcp-Session-Id': `of-${name}`, 'Content-Type': 'text/event-stream' });
    response.end(`${name} ${String(headers['mcp-session-id'])}`);
  });
const [a, b, other, port] = await Promise.all([startServer('a'), startServer('b'), startServer('c'), reservePort()]);
const secret = 'ab'.repeat(32);
const metadataPath = '/.well-known/oauth-protected-resource/mcp';
const proxyTo = (...servers: { port: number }[]) => ({
  name: 'proxy',
  kind: 'Proxy',
  pools: [
    {
      servers: servers.map((one) => ({ url: `http://127.0.0.1:${one.port}` })),
      loadBalance: { stickySession: { mode: 'McpSession' } },
    },
  ],
});
const login = {
  name: 'login',
  kind: 'Validator',
  jwt: { algorithm: 'HS256', secret, claims: { scope: { values: ['tools'] } } },
  resourceMetadata: {
    resource: 'https://tools.test/mcp',
    authorizationServers: ['https://id.test'],
    scopes: ['tools'],
  },
};
const objects = manifest(
  server('web', port, [route('/mcp', 'mcp', { rewriteTarget: '/' }), route(metadataPath, 'mcp'), route('/c', 'other')]),
  pipeline('mcp', [login, { name: 'cache', kind: 'Cache' }, proxyTo(a, b)]),
  pipeline('other', [proxyTo(other)]),
);
const world = await startWorld({ manifests: { 'mcp.yaml': objects }, threads: 0, proxies: 2 });
const bearer = async (scope: string) => ({
  Authorization: `Bearer ${await new SignJWT({ scope }).setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from(secret, 'hex'))}`,
});
const call = (path: string, init: RequestInit = {}, proxy = 0) =>
  fetch(`http://127.0.0.1:${port + proxy * portStep}${path}`, init);
const headers = await bearer('tools');
const inSession = async (token: string, proxy = 0) =>
  (await call('/mcp', { headers: { ...headers, 'Mcp-Session-Id': token } }, proxy)).text();

afterAll(async () => {
  await world[Symbol.asyncDispose]();
  for (const one of [a, b, other]) one[Symbol.dispose]();
});

it('serves the OAuth resource metadata without a login, and no other path', async () => {
  const link = `resource_metadata="https://tools.test${metadataPath}"`;
  expect((await call('/mcp')).headers.get('www-authenticate')).toBe(`Bearer ${link}, scope="tools"`);
  const narrow = await call('/mcp', { headers: await bearer('read') });
  expect([narrow.status, narrow.headers.get('www-authenticate')]).toEqual([403, expect.stringContaining(`, ${link}`)]);
  expect(await (await call(metadataPath)).json()).toEqual({
    resource: 'https://tools.test/mcp',
    authorization_servers: ['https://id.test'],
    scopes_supported: ['tools'],
    bearer_methods_supported: ['header'],
  });
  expect((await call(metadataPath, { method: 'POST' })).status).toBe(401);
  expect((await call(`${metadataPath}/more`)).status).toBe(401);
});

it('keeps each session on its server, on both proxies', async () => {
  const seen = new Set<string>();
  for (let session = 0; session < 4; session++) {
    const opened = await call('/mcp', { method: 'POST', headers });
    const name = (await opened.text()).charAt(0);
    seen.add(name);
    for (const proxy of [0, 1, 1, 0])
      expect(await inSession(opened.headers.get('mcp-session-id') ?? '', proxy)).toBe(`${name} of-${name}`);
  }
  expect(seen.size).toBe(2);
});

it('does not let a forged session ID select a server outside the pool or inject a header', async () => {
  const foreign = (await call('/c')).headers.get('mcp-session-id') ?? '';
  expect(await inSession(foreign)).toMatch(/^[ab] of-c$/);
  for (const token of ['plain', foreign.slice(0, 18) + Buffer.from('a\r\nX: 1').toString('base64url')])
    expect((await inSession(token)).slice(2)).toBe(token);
});
