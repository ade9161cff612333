// Hosts with several certificates, on an HTTPServer, an Ingress and a Gateway. Each certificate has its label as a second name.

import { execFileSync } from 'node:child_process';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createAuthority, issueServer } from '#proxy/common/primitives/crypto/certificate.ts';
import { RawQuic } from '#test/support/clients/quic-client.ts';
import { opaqueSecret } from '#test/support/fixtures/envoy-manifests.ts';
import { hostRule, ingress, service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, mock, route, server } from '#test/support/fixtures/manifests.ts';
import { revocationList, revokingCa } from '#test/support/fixtures/revoked.ts';
import { gatewayWith } from '#test/support/fixtures/stream-manifests.ts';
import { askTls, validFor } from '#test/support/fixtures/tls.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { reservePort } from '#test/support/ports.ts';

const authority = createAuthority('ca', validFor(365));

function ecdsa(label: string, days: number): string {
  const { key, certificate } = issueServer(authority, 'ca', ['a.test', label], validFor(days));
  return key + certificate;
}

function openssl(command: string): string {
  return execFileSync('sh', ['-c', `openssl ${command}`], { encoding: 'utf8', stdio: 'pipe' });
}

const request = (label: string, keyType: string): string =>
  `req -x509 -newkey ${keyType} -nodes -keyout - -days 90 -subj /CN=a -addext subjectAltName=DNS:a.test,DNS:${label}`;
const secret = (name: string, file: string) => opaqueSecret(name, { 'tls.crt': file, 'tls.key': file });

/** In order of preference. The HTTP/3 client does not support RSA-PSS keys. */
const files = {
  expired: ecdsa('expired', -1),
  pss: openssl(request('pss', 'rsa-pss')),
  ecdsa: ecdsa('ecdsa', 90),
  rsa: openssl(request('rsa', 'rsa:2048')),
};
const ports = { HTTPServer: await reservePort(), Ingress: await reservePort(), Gateway: await reservePort() };
let world: World;

beforeAll(async () => {
  const certificateRefs = Object.keys(files).map((name) => ({ name }));
  const tls = certificateRefs.map(({ name }) => ({ hosts: ['a.test'], secretName: name })).toReversed();
  const objects = manifest(
    server('web', ports.HTTPServer, [route('/', 'hello')], { https: true, http3: true, certificateRefs }),
    mock('hello', 'hello'),
    ingress('web', { tls, rules: [hostRule('a.test', { '/': 'app' })] }),
    ...service('app', await reservePort()),
    gatewayWith([{ name: 'https', protocol: 'HTTPS', port: ports.Gateway, tls: { certificateRefs } }]),
  );
  const secrets = Object.entries(files).map(([name, file]) => [`${name}.yaml`, manifest(secret(name, file))]);
  world = await startWorld({
    manifests: { 'web.yaml': objects, ...Object.fromEntries(secrets) },
    operatorFlags: { http3: 'true', 'ingress-ports': `${await reservePort()},${ports.Ingress}` },
  });
});
afterAll(() => world[Symbol.asyncDispose]());

const rsaOnly = { sigalgs: 'rsa_pss_rsae_sha256' };
const tls12 = { maxVersion: 'TLSv1.2', sigalgs: 'ECDSA+SHA256:RSA+SHA256' } as const;

describe.each(Object.entries(ports))('the host of the %s', (_, port) => {
  it.each([
    ['pss', { sigalgs: 'rsa_pss_rsae_sha256:rsa_pss_pss_sha256' }],
    ['ecdsa', { sigalgs: 'rsa_pss_rsae_sha256:ecdsa_secp256r1_sha256' }],
    ['rsa', rsaOnly],
    ['ecdsa', tls12],
    ['rsa', { ...tls12, ciphers: 'ECDHE-ECDSA-AES128-SHA:ECDHE-RSA-AES128-GCM-SHA256' }],
    ['rsa', { ...tls12, ecdhCurve: 'X25519' }],
  ])('serves %s to a client with %j', async (label, client) => {
    const answer = await askTls({ port, servername: 'a.test', ...client });
    expect(answer).toMatchObject({ error: '', names: `a.test, ${label}` });
  });

  it('serves the first valid certificate that a client of HTTP/3 supports', async () => {
    using quic = new RawQuic();
    expect((await quic.dial({ address: `127.0.0.1:${port}`, name: 'a.test' })).names).toEqual(['a.test', 'ecdsa']);
  });
});

it('serves a valid certificate to a client without a server name', async () => {
  expect((await askTls({ port: ports.HTTPServer })).names).toBe('a.test, pss');
});

it('reports the expired certificate on the Ingress', () => {
  expect(world.findings('Ingress web')).toEqual(['CertificateExpired spec.tls']);
});

it('exports when the CA and the revocation list of a port end', async () => {
  const clients = { caCertBase64: btoa(revokingCa), tls: { crlBase64: btoa(revocationList) } };
  const fields = { https: true, certificateRefs: [{ name: 'ecdsa' }], ...clients };
  const labels = async () =>
    (await world.metrics()).join().match(/(?<=expiry_seconds\{certificate=")[^"]*HTTPServer[^"]*/g);
  await world.write('mtls.yaml', manifest(server('mtls', await reservePort(), [route('/', 'hello')], fields)));
  expect((await labels())?.toSorted()).toEqual(['default/mtls/HTTPServer/client-ca', 'default/mtls/HTTPServer/crl']);
  await world.remove('mtls.yaml');
  expect(await labels()).toBeNull();
});

it('keeps a certificate whose replacement a proxy cannot use, and reports that until it is corrected', async () => {
  const objects = ['HTTPServer web', 'Ingress web', 'Gateway edge'];
  const isReported = (object: string): boolean => world.findings(object).join().includes('CertificateInvalid');
  const dsa = openssl(`dsaparam 2048 | openssl ${request('dsa', 'dsa:/dev/stdin')}`);
  await world.write('rsa.yaml', manifest(secret('rsa', dsa)));
  await world.until('all objects have the finding', () => objects.every(isReported));
  for (const port of Object.values(ports))
    expect((await askTls({ port, servername: 'a.test', ...rsaOnly })).names).toBe('a.test, rsa');
  await world.write('rsa.yaml', manifest(secret('rsa', files.rsa)));
  await world.until('the finding is gone', () => !objects.some(isReported));
});

it("lets a wildcard that an Ingress lists for one host stand in for the namespace's other hosts", async () => {
  const expired = issueServer(authority, 'ca', ['*.b.test', 'expired'], validFor(-1));
  const site = (name: string, file: string) => [
    secret(name, file),
    ingress(name, {
      tls: [{ hosts: [`${name}.b.test`], secretName: name }],
      rules: [hostRule(`${name}.b.test`, { '/': 'app' })],
    }),
  ];
  await world.write(
    'wildcard.yaml',
    manifest(
      ...site('exact', ecdsa('exact.b.test', 90)),
      ...site('old', expired.key + expired.certificate),
      ...site('renewed', openssl(request('*.b.test', 'rsa:2048'))),
    ),
  );
  const served = async (servername: string, client = {}) =>
    (await askTls({ port: ports.Ingress, servername, ...client })).names;
  expect(await served('exact.b.test')).toBe('a.test, exact.b.test');
  expect(await served('exact.b.test', rsaOnly)).toBe('a.test, *.b.test');
  expect(await served('old.b.test')).toBe('a.test, *.b.test');
});
