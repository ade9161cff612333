import { describe, expect, it } from 'vitest';
import { tlsSecret } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, mock, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { askTls, testAuthority } from '#test/support/fixtures/tls.ts';
import { startWorld } from '#test/support/gateway/world.ts';

describe('a server with 1,000 certificates', () => {
  const authority = testAuthority('shops');
  const names = Array.from({ length: 1000 }, (_, i) => `shop-${i}`);
  const pairs = names.map((name) => ({ name, ...authority.server(`${name}.test`) }));
  const refs = names.map((name) => ({ name }));
  const secrets = pairs.map(({ name, ...pair }) => tlsSecret(name, pair));
  const certs = Object.fromEntries(pairs.map(({ name, certificate }) => [name, certificate]));
  const keys = Object.fromEntries(pairs.map(({ name, key }) => [name, key]));

  it.each([
    ['in Secrets', { certificateRefs: refs }, secrets],
    ['of its own', { certs, keys }, []],
  ])('serves each certificate for its host (%s)', async (_, fields, more) => {
    const port = await reservePort();
    const shops = server('shops', port, [], {
      https: true,
      rules: [{ host: '*.test', paths: [route('/', 'hello')] }],
      ...fields,
    });
    const manifests = { 'shops.yaml': manifest(shops, mock('hello', 'hello')), 'secrets.yaml': manifest(...more) };
    await using world = await startWorld({ manifests });
    expect(world.findings('HTTPServer shops')).toEqual([]);
    for (const name of names.filter((__, i) => i % 37 === 0)) {
      const host = `${name}.test`;
      const answer = await askTls({
        port,
        servername: host,
        ca: authority.ca,
        send: `GET / HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`,
      });
      expect(answer).toMatchObject({ error: '', names: host, text: expect.stringContaining('hello') });
    }
  });
});
