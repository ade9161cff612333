// Assembled proxy-wasm modules in a whole gateway. test/interop/tools has those of the real SDKs.

import { X509Certificate } from 'node:crypto';
import { expect, it, vi } from 'vitest';
import { pluginSignatures } from '#proxy/filters/wasm-host/proxy-wasm/abi.ts';
import { serialized } from '#proxy/filters/wasm-host/proxy-wasm/memory.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { UpstreamInstance } from '#proxy/upstream/upstream-instance.ts';
import { noCall } from '#proxy/upstream/upstream.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { assemble, call, type Code, drop, raw, returns, value } from '#test/support/fixtures/wasm-modules.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';

const signatures = Object.fromEntries(Object.entries(pluginSignatures).map(([name, type]) => [`env.${name}`, type]));
/** Passes a string to a host function, as its address and its size. */
const span =
  (data: string | Buffer): Code =>
  (assembly) =>
    raw(value(assembly.stored(Buffer.from(data))), value(data.length))(assembly);
const load = (address: number): Code => raw(value(address), 0x28, 0, 0);

function plugin(callback: string, run: readonly Code[], more = {}, ...later: Record<string, unknown>[]) {
  const module = assemble({ run, signatures, allocName: 'malloc', aliases: ['proxy_abi_version_0_2_1', callback] });
  return pipeline('app', [
    { name: 'plugin', kind: 'WasmHost', code: module.toString('base64'), timeout: '5s', ...more },
    ...later,
  ]);
}

it('sends the HTTP call of a starting module to the pool of the new configuration', async () => {
  const port = await reservePort();
  const head = serialized(Object.entries({ ':method': 'GET', ':path': '/keys', ':authority': 'keys' }));
  const run = [drop(call('env.proxy_http_call', span('keys'), span(head), span(''), span(''), 0, 8)), returns(1)];
  await using world = await startWorld({ manifests: {} });
  for (const host of ['localhost', '127.0.0.1']) {
    await using keys = await startRawOrigin((connection) => connection.onRequest(() => connection.send(answer(''))));
    const pools = [{ name: 'keys', servers: [{ url: `http://${host}:${keys.port}` }] }];
    await world.write(
      'all.yaml',
      manifest(
        server('web', port, [route('/', 'app')]),
        plugin('proxy_on_configure', run, { pools, configuration: host }),
      ),
    );
    await expect.poll(() => keys.requests.length).toBe(1);
  }
});

it.each([
  ['ConnectFailed', 200, null],
  ['Overloaded', 503, '1'],
] as const)('lets a module fail open after a failed call, but not after a shed one: %s', async (code, ...expected) => {
  using _failing = vi.spyOn(UpstreamInstance.prototype, 'send').mockImplementation((_, callbacks) => {
    callbacks.error(new ProxyError(code, 'no call'));
    return noCall;
  });
  const port = await reservePort();
  const head = serialized(Object.entries({ ':method': 'GET', ':path': '/', ':authority': 'auth' }));
  const run = [drop(call('env.proxy_http_call', span('auth'), span(head), span(''), span(''), 0, 8)), returns(0)];
  const pools = [{ name: 'auth', servers: [{ url: `http://127.0.0.1:${await reservePort()}` }] }];
  const page = { name: 'page', kind: 'Mock', rules: [{ match: { pathPrefix: '/' }, code: 200 }] };
  const app = plugin('proxy_on_request_headers', run, { pools }, page);
  await using _world = await startWorld({
    manifests: { 'all.yaml': manifest(server('web', port, [route('/', 'app')]), app) },
  });
  const { status, headers } = await fetch(`http://127.0.0.1:${port}/`);
  expect([status, headers.get('retry-after')]).toEqual(expected);
});

it('gives properties in the formats of Envoy', async () => {
  const authority = testAuthority('tills');
  const [own, client] = [authority.server('a.test'), authority.client('café, till')];
  const expected = {
    'connection.subject_peer_certificate': String.raw`CN=caf\C3\A9\, till`,
    'connection.sha256_peer_certificate_digest': new X509Certificate(client.certificate).fingerprint256
      .replaceAll(':', '')
      .toLowerCase(),
    'request.headers.:authority': 'a.test',
    'request.protocol': 'HTTP/1.1',
  };
  const port = await reservePort();
  const tls = {
    https: true,
    certBase64: btoa(own.certificate),
    keyBase64: btoa(own.key),
    caCertBase64: btoa(authority.ca),
  };
  // Responds with the property that the header `name` names.
  const run = [
    drop(call('env.proxy_get_header_map_value', 0, span('name'), 8, 12)),
    drop(call('env.proxy_get_property', load(8), load(12), 8, 12)),
    call('env.proxy_send_local_response', 200, span(''), load(8), load(12), span(''), -1),
    returns(1),
  ];
  const objects = manifest(server('web', port, [route('/', 'app')], tls), plugin('proxy_on_request_headers', run));
  await using _ = await startWorld({ manifests: { 'all.yaml': objects } });
  for (const [name, text] of Object.entries(expected)) {
    const send = `GET / HTTP/1.1\r\nHost: a.test\r\nName: ${name}\r\nConnection: close\r\n\r\n`;
    const got = await askTls({ port, cert: client.certificate, key: client.key, send });
    expect(got.text.split('\r\n\r\n')[1]).toBe(text);
  }
});

it("removes a client's other spellings of the headers that a module replaces or removes", async () => {
  const port = await reservePort();
  // Responds with all headers of the request.
  const run = [
    drop(call('env.proxy_replace_header_map_value', 0, span('x-user'), span('ada'))),
    drop(call('env.proxy_remove_header_map_value', 0, span('x-role'))),
    drop(call('env.proxy_get_header_map_pairs', 0, 8, 12)),
    call('env.proxy_send_local_response', 200, span(''), load(8), load(12), span(''), -1),
    returns(1),
  ];
  const objects = manifest(server('web', port, [route('/', 'app')]), plugin('proxy_on_request_headers', run));
  await using _ = await startWorld({ manifests: { 'all.yaml': objects } });
  const headers = { X_User: 'other', X_Role: 'admin', X_Own: 'kept' };
  const pairs = await (await fetch(`http://127.0.0.1:${port}/`, { headers })).text();
  expect(pairs.match(/x.(?:user|role|own)\0\w+/g)).toEqual(['x_own\0kept', 'x-user\0ada']);
});
