// Certificates and mutual TLS of the mesh, with an operator and sidecars in this process.

import { X509Certificate } from 'node:crypto';
import { appendFile, readFile, stat, writeFile } from 'node:fs/promises';
import { request, type RequestOptions } from 'node:https';
import { join } from 'node:path';
import { connect, type ConnectionOptions, type TLSSocket } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { createAuthority, issueWorkload } from '#proxy/common/primitives/crypto/certificate.ts';
import { callPort, certify, newKeys, startMesh, type Mesh, type MeshInstance } from '#test/support/gateway/mesh.ts';
import { until } from '#test/support/until.ts';

const shop = { namespace: 'shop' };

function manifests(mode = 'strict'): string {
  const allow = mode === 'strict' ? [{ from: ['partner'], methods: ['GET'], pathRegex: '/public/.*' }] : [];
  const services = [
    { name: 'orders' },
    { name: 'stock', allow },
    { name: 'rates', tenant: 'other' },
    { name: 'partner', tenant: 'other' },
  ];
  const head = { apiVersion: 'easegress.megaease.com/v1alpha1', kind: 'ServiceMesh' };
  return JSON.stringify({ ...head, metadata: { name: 'mesh', ...shop }, spec: { mtls: { mode }, services } });
}

function incoming({ sidecar }: MeshInstance) {
  return { host: '127.0.0.1', port: sidecar.portOf('incoming') ?? 0, checkServerIdentity: () => undefined };
}

/** Resolves with the status, or the code of the error. */
function dial(instance: MeshInstance, tls: RequestOptions & ConnectionOptions): Promise<number | string | undefined> {
  return new Promise((resolve) => {
    request({ ...incoming(instance), ...tls, agent: false }, (response) => resolve(response.resume().statusCode))
      .on('error', (error: NodeJS.ErrnoException) => resolve(error.code))
      .end();
  });
}

function handshake(instance: MeshInstance, tls: ConnectionOptions): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const socket = connect({ ...incoming(instance), ...tls }, () => resolve(socket)).on('error', reject);
  });
}

describe('a strict mesh', () => {
  let mesh: Mesh;
  let stock: MeshInstance;
  beforeAll(async () => {
    mesh = await startMesh(manifests());
    stock = await mesh.instance('stock', shop);
  });
  afterAll(() => mesh[Symbol.asyncDispose]());

  it('only admits callers with a mesh certificate', async () => {
    const orders = await certify(mesh, 'shop/orders');
    const { validFromDate: from, validToDate: to, subjectAltName = '' } = new X509Certificate(orders.cert);
    const { publicKey, key } = newKeys();
    const leaf = { id: subjectAltName.slice('URI:'.length), publicKey, validity: { from, to } };
    const foreign = issueWorkload(createAuthority('easegress-mesh', { from, to }), 'easegress-mesh', leaf);
    const operatorKeys = await readFile(join(mesh.stateDir, 'ca.key'), 'utf8');
    const ofOperator = issueWorkload({ key: operatorKeys, certificate: '' }, 'easegress', leaf);
    const { ring } = JSON.parse(await readFile(join(mesh.stateDir, 'mesh-ca.json'), 'utf8'));
    const expired = issueWorkload(ring.issuing, 'easegress-mesh', { ...leaf, validity: { from, to: from } });

    await expect(callPort(incoming(stock).port, '/')).rejects.toMatchObject({ code: 'ECONNRESET' });
    expect(await dial(stock, { ca: orders.ca })).toMatch(/ALERT_CERTIFICATE_REQUIRED/);
    for (const cert of [foreign, ofOperator]) expect(await dial(stock, { ...orders, cert, key })).toMatch(/ALERT/);
    expect(await dial(stock, { ...orders, cert: expired, key })).toMatch(/CERTIFICATE_EXPIRED/);
    expect(stock.seen).toEqual([]);
    expect(await dial(stock, orders)).toBe(200);
  });

  it('gives each sidecar a P-256 certificate with one SPIFFE ID and its own serial number', async () => {
    const own = await certify(mesh, 'shop/stock');
    const socket = await handshake(stock, own);
    const leaf = socket.getPeerX509Certificate();
    socket.destroy();
    expect(leaf).toMatchObject({ subjectAltName: 'URI:spiffe://cluster.local/ns/shop/sa/stock', ca: false });
    expect(leaf?.publicKey.asymmetricKeyDetails).toEqual({ namedCurve: 'prime256v1' });
    expect(leaf?.serialNumber).not.toBe(new X509Certificate(own.cert).serialNumber);
  });

  it('authorises by the certificate, whatever the caller’s own sidecar would do', async () => {
    expect(await dial(stock, await certify(mesh, 'shop/rates'))).toBe(404);
  });

  it('limits a caller that bypasses its own sidecar to the allowed methods and paths', async () => {
    const partner = await certify(mesh, 'shop/partner');
    const requests = [{ path: '/public/a' }, { path: '/public/a', method: 'POST' }, { path: '/private' }];
    expect(await Promise.all(requests.map((one) => dial(stock, { ...partner, ...one })))).toEqual([200, 403, 403]);
  });

  it('does not let a session replace the certificate', async () => {
    const orders = await certify(mesh, 'shop/orders');
    const socket = await handshake(stock, orders);
    const session = await new Promise<Buffer>((resolve) => socket.once('session', resolve).resume());
    socket.destroy();
    expect(await dial(stock, { ca: orders.ca, session })).toMatch(/ALERT_CERTIFICATE_REQUIRED/);
  });

  it('signs only what the token allows', async () => {
    const token = 'only-for-orders-0123456789';
    const ofGateway = 'only-for-proxies-0123456789';
    await appendFile(join(mesh.stateDir, 'token'), `${token} mesh/shop/orders\n${ofGateway} default\n`);
    const nameOf = ({ cert }: { cert: string }) => new X509Certificate(cert).subjectAltName;
    expect(nameOf(await certify(mesh, 'shop/orders', { token }))).toMatch(/ns\/shop\/sa\/orders$/);
    expect(nameOf(await certify(mesh, null, { token: ofGateway }))).toBe('URI:spiffe://cluster.local/gateway');
    for (const refused of [token, ofGateway, 'unknown-0123456789']) {
      await expect(certify(mesh, 'shop/stock', { token: refused })).rejects.toThrow('has refused the token');
    }
    await expect(certify(mesh, 'shop/*')).rejects.toThrow('has refused the token');
    await expect(certify(mesh, null, { token })).rejects.toThrow('no ServiceMesh lists');
    await expect(certify(mesh, 'shop/nosuch')).rejects.toThrow('no ServiceMesh lists');
    await expect(certify(mesh, 'shop/orders', { keys: newKeys('P-384') })).rejects.toThrow('not an ECDSA P-256');
  });

  it('sends nothing to an instance that has the certificate of another service', async () => {
    await using orders = await mesh.instance('orders', shop);
    expect((await orders.call('stock')).status).toBe(200);
    const { cert: certificate, key, ca: roots } = await certify(mesh, 'shop/rates');
    stock.sidecar.runtime.threads.post({ type: 'meshCredentials', credentials: { certificate, key, roots } });
    await using other = await mesh.instance('orders', shop);
    const before = stock.seen.length;
    expect((await other.call('stock')).status).toBe(502);
    expect(stock.seen).toHaveLength(before);
  });
});

it('serves TLS and cleartext on one port while permissive, and checks no caller while disabled', async () => {
  await using mesh = await startMesh(manifests('permissive'));
  const [stock, orders] = [await mesh.instance('stock', shop), await mesh.instance('orders', shop)];
  const [own, stranger] = [await certify(mesh, 'shop/orders'), await certify(mesh, 'shop/rates')];
  const outcomes = async (): Promise<unknown[]> => [
    (await orders.call('stock')).status,
    await callPort(incoming(stock).port, '/').then(
      ({ status }) => status,
      () => 'refused',
    ),
    await dial(stock, own),
    await dial(stock, stranger),
  ];
  expect(await outcomes()).toEqual([200, 200, 200, 404]);
  await mesh.apply(manifests('strict'));
  expect(await outcomes()).toEqual([200, 'refused', 200, 404]);
  await mesh.apply(manifests('disable'));
  expect(await outcomes()).toEqual([200, 200, 200, 200]);
});

it('serves with its stored certificate after a restart, while the operator is down', async () => {
  await using mesh = await startMesh(manifests());
  const stateDir = join(mesh.dir, 'orders');
  const flags = ['--state-dir', stateDir, '--port', '0'];
  await mesh.instance('stock', shop);
  await (await mesh.instance('orders', { ...shop, flags }))[Symbol.asyncDispose]();
  expect((await stat(join(stateDir, 'mesh-identity.json'))).mode & 0o777).toBe(0o600);
  await mesh.stopOperator();
  const orders = await mesh.instance('orders', { ...shop, flags, wait: false });
  expect((await orders.call('stock')).status).toBe(200);

  await orders[Symbol.asyncDispose]();
  await writeFile(join(stateDir, 'mesh-identity.json'), '{"certif');
  const damaged = await mesh.instance('orders', { ...shop, flags, wait: false });
  expect(damaged.sidecar.identity.notReady()).toMatch(/waiting for a certificate/);
  expect((await damaged.call('stock')).status).toBe(503);
  await mesh.startOperator();
  await until('it has a certificate', () => damaged.sidecar.identity.notReady() === null);
  expect(await damaged.metrics()).toContain('easegress_proxy_mesh_certificate_requests_total{outcome="signed"} 1');
});
