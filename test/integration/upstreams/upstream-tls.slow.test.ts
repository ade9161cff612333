// Tests TLS to origins, from a manifest to the access log. A problem with the origin gives a 502 with its reason. A
// problem with our own certificate is reported on the object while the previous certificate stays in use. A new
// certificate is picked up without a restart.

import type { TLSSocket, TlsOptions } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createAuthority, issueServer } from '#proxy/common/primitives/crypto/certificate.ts';
import { manifest, mock, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { answer, startRawOrigin, type RawOrigin } from '#test/support/servers/raw-origin.ts';
import { validFor, issueClient } from '#test/support/fixtures/tls.ts';
import { base64 } from '#test/support/fixtures/tls-manifests.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const authority = createAuthority('origins', validFor(365));
const good = issueServer(authority, 'origins', ['localhost', '127.0.0.1'], validFor(90));
const elsewhere = issueServer(authority, 'origins', ['elsewhere.test'], validFor(90));
const expired = issueServer(authority, 'origins', ['localhost', '127.0.0.1'], validFor(-1));
const strange = issueServer(createAuthority('s', validFor(9)), 's', ['localhost', '127.0.0.1'], validFor(9));
const clients = ['first', 'second'].map((name) => issueClient(authority, 'origins', name, validFor(90)));
const [first, second] = clients;
const rootCertBase64 = base64(authority.certificate);

let world: World;
let port = 0;
const rest = new AsyncDisposableStack();

beforeAll(async () => {
  port = await reservePort();
  const manifests = { 'good.yaml': manifest(server('good', port, [route('/good', 'good')]), mock('good', 'good')) };
  world = rest.use(await startWorld({ manifests, threads: 2 }));
});

afterAll(() => rest.disposeAsync());

type Fields = Readonly<Record<string, unknown>>;

/** Writes a path `/name` that leads to the origin over TLS. */
async function lead(name: string, to: number, mtls: Fields = { rootCertBase64 }): Promise<void> {
  const servers = [{ url: `https://127.0.0.1:${to}` }];
  const rules = [{ host: `${name}.test`, paths: [route('/', name)] }];
  await world.write(
    `${name}.yaml`,
    manifest(server(name, port, [], { rules }), proxying(name, 0, { servers }, { mtls })),
  );
}

function secure(tls: TlsOptions): Promise<RawOrigin> {
  return startRawOrigin((connection) => connection.onRequest(() => connection.send(answer('secret'))), { tls });
}

describe('an origin over TLS', () => {
  it.each([
    ['other-name', { cert: elsewhere.certificate, key: elsewhere.key }, 'ERR_TLS_CERT_ALTNAME_INVALID'],
    ['expired', { cert: expired.certificate, key: expired.key }, 'CERT_HAS_EXPIRED'],
    ['unknown', { cert: strange.certificate, key: strange.key }, 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY'],
    ['plain', null, 'ERR_SSL_'],
  ])('gives a 502 if it is unacceptable (%s), and the access log says why', async (name, tls, reason) => {
    const origin = rest.use(
      tls === null ? await startRawOrigin((connection) => connection.send('220 hello\r\n')) : await secure(tls),
    );
    await lead(name, origin.port);
    expect(await world.get(port, `/${name}`, `${name}.test`)).toMatchObject({ status: 502, body: '' });
    const line = await world.logged(`/${name}`);
    expect([line['easegress.layer'], line['error.type']]).toEqual(['upstream', 'TlsFailed']);
    expect(JSON.stringify(line)).toContain(reason);
    expect(origin.requests).toEqual([]);
    expect((await world.get(port, '/good')).body).toBe('good');
  });

  it('is sent the name in `serverName`', async () => {
    const origin = rest.use(await secure({ cert: elsewhere.certificate, key: elsewhere.key }));
    await lead('named', origin.port, { rootCertBase64, serverName: 'elsewhere.test' });
    expect((await world.get(port, '/named', 'named.test')).body).toBe('secret');
    expect(origin.connections.map(({ socket }) => (socket as TLSSocket).servername)).toEqual(['elsewhere.test']);
  });
});

describe('our own certificate', () => {
  const keyed = (index: number): Fields => ({
    rootCertBase64,
    certBase64: base64(clients[index]?.certificate ?? ''),
    keyBase64: base64(clients[index]?.key ?? ''),
  });
  const asking = { cert: good.certificate, key: good.key, requestCert: true, ca: authority.certificate };
  const shown = ({ connections }: RawOrigin): unknown => {
    const socket = connections.at(-1)?.socket as TLSSocket | undefined;
    return socket?.getPeerCertificate().subject.CN;
  };

  it('is reloaded while requests are in flight, and no request is lost', async () => {
    const origin = rest.use(await secure(asking));
    await lead('rotated', origin.port, keyed(0));
    const ask = () => world.get(port, '/rotated', 'rotated.test');
    expect((await ask()).body).toBe('secret');
    expect(shown(origin)).toBe('first');
    let swapped = false;
    const load = Array.from({ length: 4 }, async () => {
      while (!swapped) expect((await ask()).body).toBe('secret');
    });
    await lead('rotated', origin.port, keyed(1));
    swapped = true;
    await Promise.all(load);
    const before = origin.connections.length;
    for (let tries = 0; tries < 8; tries++) expect((await ask()).body).toBe('secret');
    expect(shown(origin)).toBe('second');
    expect(origin.connections.length - before).toBeLessThanOrEqual(8);
  });

  it.each([
    ['certBase64', 'does not belong to the private key', { certBase64: base64(second?.certificate ?? '') }],
    ['keyBase64', 'is not a private key in PEM format', { keyBase64: base64('hello') }],
    ['rootCertBase64', 'is not a certificate in PEM', { rootCertBase64: base64('hello') }],
  ])(
    'is reported at its field if it is unusable (%s), and the previous certificate stays in use',
    async (field, text, change) => {
      const origin = rest.use(await secure(asking));
      const name = field.toLowerCase();
      await lead(name, origin.port, keyed(0));
      await lead(name, origin.port, { ...keyed(0), ...change });
      expect((await world.get(port, `/${name}`, `${name}.test`)).body).toBe('secret');
      const condition = world.condition(`Pipeline ${name}`, 'Programmed');
      expect(condition.status).toBe('False');
      expect(JSON.stringify(world.status(`Pipeline ${name}`))).toContain(`\`mtls.${field}\` ${text}`);
      await lead(name, origin.port, keyed(0));
      await world.until(
        'it is programmed again',
        () => world.condition(`Pipeline ${name}`, 'Programmed').status === 'True',
      );
    },
  );

  it('keeps its key out of logs, pages and findings', async () => {
    const keys = [first?.key ?? '', second?.key ?? ''].flatMap((key) => [
      key.split('\n')[1] ?? '',
      base64(key).slice(60, 100),
    ]);
    const pages = await Promise.all(
      world.debugPorts.flatMap((debug) =>
        ['units', 'objects', 'status', 'threads', 'sessions'].map(async (page) =>
          (await fetch(`http://127.0.0.1:${debug}/debug/${page}`)).text(),
        ),
      ),
    );
    expect(pages.some((page) => page.includes('keybase64'))).toBe(true);
    const metrics = (await world.metrics()).join('\n');
    for (const page of [...pages, JSON.stringify(world.logs), world.printed.join('\n'), metrics]) {
      for (const key of keys) expect(page).not.toContain(key);
    }
  });
});
