// Tests the registry that a sidecar emulates, with the requests that Eureka, Consul and Nacos clients send.
// test/interop/registries/spring-cloud.test.ts uses the real clients.

import { once } from 'node:events';
import { connect as connectHttp2, type ClientHttp2Session } from 'node:http2';
import { connect } from 'node:net';
import { join } from 'node:path';
import { buffer, text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { encodeFrame, FrameReader, type Payload } from '#proxy/common/primitives/nacos-payload.ts';
import { readSidecarSettings } from '#proxy/features/mesh/sidecar/settings.ts';
import { isFullRun, reportMeasurement } from '#test/support/full-run.ts';
import { callPort, startMesh, type CallOptions, type Mesh, type MeshInstance } from '#test/support/gateway/mesh.ts';

const manifests = (stockTenant = 't1'): string => `
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata: { name: shop }
spec:
  services:
    - { name: orders, tenant: t1, calls: ['*', office/audit] }
    - { name: stock, tenant: ${stockTenant} }
    - { name: rates, tenant: t2 }
---
apiVersion: easegress.megaease.com/v1alpha1
kind: ServiceMesh
metadata: { name: office, namespace: office }
spec:
  services: [{ name: audit, tenant: global }]
`;

let mesh: Mesh;
let orders: MeshInstance;
let stock: MeshInstance;

beforeAll(async () => {
  mesh = await startMesh(manifests());
  stock = await mesh.instance('stock', {
    handler(request, response) {
      const location = request.headers['x-location']?.toString();
      request.pipe(location === undefined ? response : response.writeHead(302, { location }));
    },
  });
  await mesh.instance('audit', { namespace: 'office' });
  orders = await mesh.instance('orders');
});
afterAll(() => mesh[Symbol.asyncDispose]());

const registryOf = (instance = orders): number => instance.sidecar.registryPort ?? Number.NaN;
const ask = (path: string, options?: CallOptions) => callPort(registryOf(), path, options);
const statusOf = async (method: string, path: string, body = '') => (await ask(path, { method, body })).status;

async function read(path: string, instance = orders): Promise<unknown> {
  const { status, body } = await callPort(registryOf(instance), path, { headers: { accept: 'application/json' } });
  expect(status).toBe(200);
  return JSON.parse(body);
}

async function portOf(service: string, instance = orders): Promise<number> {
  const [entry] = (await read(`/v1/catalog/service/${service}`, instance)) as { ServicePort: number }[];
  if (entry === undefined) throw new Error(`${service} is not listed`);
  return entry.ServicePort;
}

function open(instance = orders): ClientHttp2Session {
  const session = connectHttp2(`http://127.0.0.1:${registryOf(instance) + 1000}`);
  onTestFinished(() => session.destroy());
  return session;
}

async function call(session: ClientHttp2Session, type: string, body: object): Promise<Payload | undefined> {
  const stream = session.request({ ':method': 'POST', ':path': '/Request/request' });
  return new FrameReader(1e6).push(await buffer(stream.end(encodeFrame({ type, body }))))[0];
}

async function hideStock(): Promise<void> {
  onTestFinished(() => mesh.apply(manifests()));
  await mesh.apply(manifests('t2'));
}

describe('the port of a listed service', () => {
  it('leads to that service, although the request does not name it', async () => {
    expect(await callPort(await portOf('stock'), '/x')).toMatchObject({ status: 200, instance: 'stock' });
    expect(stock.seen.at(-1)).toMatchObject({ url: '/x', headers: { host: 'stock' } });
    expect(await callPort(await portOf('audit.office'), '/')).toMatchObject({ status: 200, instance: 'audit' });
    expect(await orders.metrics()).toContain('easegress_mesh_registry_services 2');
  });

  it('leads to that service, even if a forwarded header names another', async () => {
    const headers = { 'X-Mesh-Rpc-Service': 'audit.office' };
    expect((await callPort(await portOf('stock'), '/', { headers })).instance).toBe('stock');
  });

  it('relays large bodies intact', async () => {
    const body = 'x'.repeat(3_000_000);
    expect((await callPort(await portOf('stock'), '/', { method: 'POST', body })).body.length).toBe(body.length);
  });

  it('closes when the outgoing listener closes the connection', async () => {
    const client = connect(await portOf('stock'), '127.0.0.1');
    client.write('not HTTP\r\n\r\n');
    expect(await text(client)).toMatch(/^HTTP\/1.1 400/);
  });

  it('is closed while the service may not be called, and keeps its number afterwards', async () => {
    const port = await portOf('stock');
    await mesh.apply(manifests('t2'));
    await expect(portOf('stock')).rejects.toThrow('not listed');
    await expect(callPort(port, '/')).rejects.toThrow('ECONNREFUSED');
    await mesh.apply(manifests());
    expect(await portOf('stock')).toBe(port);
  });

  it('is open again after a restart, before anybody queries the registry', async () => {
    const options = { flags: ['--state-dir', join(mesh.dir, 'restart'), '--port=0'] };
    const first = await mesh.instance('orders', options);
    const port = await portOf('stock', first);
    await first[Symbol.asyncDispose]();
    await using _second = await mesh.instance('orders', options);
    await expect.poll(async () => (await callPort(port, '/')).instance).toBe('stock');
  });
});

describe('Eureka', () => {
  it('acknowledges a registration, a renewal and a cancellation', async () => {
    expect(await statusOf('POST', '/eureka/apps/ORDERS', '{"instance":{"app":"ORDERS"}}')).toBe(204);
    expect(await statusOf('PUT', '/eureka/apps/ORDERS/h%3Aorders%3A80?status=UP')).toBe(200);
    expect(await statusOf('PUT', '/eureka/apps/ORDERS/h/status?value=DOWN')).toBe(200);
    expect(await statusOf('DELETE', '/eureka/apps/ORDERS/h%3Aorders%3A80')).toBe(200);
  });

  it.each(['/eureka/apps/', '/eureka/apps/delta', '/eureka/v2/apps', '/mesh/eureka//apps?regions='])(
    'lists one instance of each visible service at %s',
    async (path) => {
      const application = async (name: string) => {
        const address = { hostName: '127.0.0.1', ipAddr: '127.0.0.1', port: { $: await portOf(name) } };
        const app = name.toUpperCase();
        return { name: app, instance: [{ app, vipAddress: name, status: 'UP', ...address }] };
      };
      expect(await read(path)).toMatchObject({
        applications: {
          apps__hashcode: 'UP_2_',
          application: [await application('audit.office'), await application('stock')],
        },
      });
    },
  );

  it('responds in XML', async () => {
    const { body, headers } = await ask('/eureka/apps', { headers: { accept: 'application/xml' } });
    expect(headers['content-type']).toBe('application/xml');
    expect(body).toContain('<apps__hashcode>UP_2_</apps__hashcode>');
    expect(body).toContain(`<port enabled="true">${await portOf('stock')}</port>`);
    // Repeatedly removing the innermost elements reduces a well-formed document to nothing.
    let rest = body;
    for (let depth = 0; depth < 5; depth++) rest = rest.replaceAll(/<(\w+)(?: \w+="[^"<]*")*>[^<]*<\/\1>/g, '');
    expect(rest).toBe('');
  });

  it('finds single applications and instances, but not those of another tenant', async () => {
    expect(await read('/eureka/apps/STOCK')).toMatchObject({ application: { name: 'STOCK' } });
    expect(await read('/eureka/apps/stock/ins-stock-01')).toMatchObject({ instance: { app: 'STOCK' } });
    expect(await read('/eureka/instances/ins-stock-01')).toMatchObject({ instance: { app: 'STOCK' } });
    expect(await read('/eureka/vips/stock')).toMatchObject({ applications: { apps__hashcode: 'UP_1_' } });
    for (const path of ['RATES', 'STOCK/other', '%']) expect(await statusOf('GET', `/eureka/apps/${path}`)).toBe(404);
  });
});

describe('Consul', () => {
  const health = '/v1/health/service/stock?passing=1';
  const indexOf = ({ headers }: { headers: Record<string, unknown> }): number => Number(headers['x-consul-index']);

  it('acknowledges a registration, a heartbeat and a deregistration', async () => {
    for (const path of ['service/register', 'check/pass/service:orders-80', 'service/deregister/orders-80']) {
      expect(await statusOf('PUT', `/v1/agent/${path}`, '{}')).toBe(200);
    }
  });

  it('blocks for the requested time, and then returns the same index', async () => {
    const first = await ask(health);
    expect(indexOf(first)).toBeGreaterThanOrEqual(1);
    expect(JSON.parse(first.body)).toMatchObject([
      { Service: { Address: '127.0.0.1' }, Checks: [{ Status: 'passing' }] },
    ]);
    const waitMs = isFullRun ? 5000 : 100;
    const begun = performance.now();
    expect(indexOf(await ask(`${health}&index=${indexOf(first)}&wait=${waitMs}ms`))).toBe(indexOf(first));
    const tookMs = performance.now() - begun;
    expect(tookMs).toBeGreaterThan(waitMs - 5);
    reportMeasurement('wait in ms', tookMs, (waitMs * 17) / 16);
  });

  it('ends a blocking query when the service becomes invisible', async () => {
    const index = indexOf(await ask(health));
    const blocking = ask(`${health}&index=${index}&wait=10m`);
    expect(await Promise.race([blocking, sleep(50, 'blocked')])).toBe('blocked');
    const begun = performance.now();
    const [blocked] = await Promise.all([blocking, hideStock()]);
    reportMeasurement('wait in ms', performance.now() - begun, 1000);
    expect(blocked.body).toBe('[]');
    expect(indexOf(blocked)).toBeGreaterThan(index);
  });

  it('does not block on the index of the real Consul, or of an earlier run', async () => {
    expect(await read(`/v1/catalog/services?index=${2 ** 52}`)).toEqual({ 'audit.office': [], stock: [] });
  });

  it('refuses a bad wait time, and does not pretend to have an empty key-value store', async () => {
    expect(await statusOf('GET', `${health}&wait=soon`)).toBe(400);
    expect(await statusOf('GET', '/v1/kv/config/orders/?recurse')).toBe(501);
  });
});

describe('Nacos', () => {
  const host = async () => ({ ip: '127.0.0.1', port: await portOf('stock'), healthy: true, enabled: true, weight: 1 });

  it('lists one host over HTTP, and none for an unknown service', async () => {
    const v1 = '/nacos/v1/ns/instance/list?serviceName=DEFAULT_GROUP%40%40';
    expect(await read(`${v1}stock`)).toMatchObject({ name: 'DEFAULT_GROUP@@stock', hosts: [await host()] });
    expect(await read(`${v1}nosuch`)).toMatchObject({ hosts: [] });
    const query = 'ns/instance/list?serviceName=stock&groupName=shop';
    expect(await read(`/nacos/v2/${query}`)).toMatchObject({ data: { name: 'shop@@stock', hosts: [await host()] } });
    expect(await read(`/nacos/v3/client/${query}`)).toMatchObject({ code: 0, data: [await host()] });
    expect(await read('/nacos/v1/ns/service/list?pageNo=2&pageSize=1')).toEqual({ count: 2, doms: ['stock'] });
    expect((await ask('/nacos/v1/ns/instance', { method: 'POST' })).body).toBe('ok');
  });

  it('answers a subscription over gRPC, and pushes the state and its change', async () => {
    const session = open();
    const pushes = session.request({ ':method': 'POST', ':path': '/BiRequestStream/requestBiStream' });
    const request = { requestId: '7', serviceName: 'stock', groupName: 'DEFAULT_GROUP', clusters: '', subscribe: true };
    expect(await call(session, 'SubscribeServiceRequest', request)).toMatchObject({
      type: 'SubscribeServiceResponse',
      body: { resultCode: 200, requestId: '7', serviceInfo: { name: 'stock', hosts: [await host()] } },
    });
    const reader = new FrameReader(1e6);
    const pushed: Payload[] = [];
    pushes.on('data', (chunk: Buffer) => pushed.push(...reader.push(chunk)));
    const states = [[await host()], []].map((hosts) => ({
      type: 'NotifySubscriberRequest',
      body: { serviceInfo: { name: 'stock', hosts } },
    }));
    await hideStock();
    await expect.poll(() => pushed).toMatchObject(states);
  });

  it('refuses malformed calls and configuration requests, and keeps the connection', async () => {
    const session = open();
    for (const bytes of [Buffer.from('<html>'), Buffer.alloc(2), encodeFrame({ type: 'X', body: null })]) {
      const stream = session.request({ ':method': 'POST', ':path': '/Request/request' }).end(bytes);
      expect(await once(stream.resume(), 'response')).toContainEqual(expect.objectContaining({ 'grpc-status': '3' }));
    }
    expect(await call(session, 'ConfigQueryRequest', {})).toMatchObject({
      type: 'ErrorResponse',
      body: { errorCode: 501 },
    });
  });

  it('returns errors instead of empty lists while the sidecar does not know its services', async () => {
    await using unknown = await mesh.instance('nosuch', { wait: false });
    for (const path of ['/eureka/apps', '/v1/catalog/services', '/nacos/v1/ns/instance/list?serviceName=stock']) {
      expect((await callPort(registryOf(unknown), path)).status).toBe(503);
    }
    expect((await callPort(registryOf(unknown), '/eureka/apps/NOSUCH', { method: 'POST' })).status).toBe(204);
    const session = open(unknown);
    expect((await call(session, 'SubscribeServiceRequest', { serviceName: 'stock' }))?.type).toBe('ErrorResponse');
    session.destroy();
  });
});

describe("a service's redirect to itself", () => {
  it.each([
    ['http://stock/new?a=1', 'http://CALLED/new?a=1'],
    ['http://STOCK:80', 'http://CALLED'],
    ['http://stock.example/new', 'http://stock.example/new'],
    ['https://stock/new', 'https://stock/new'],
    ['/new', '/new'],
  ])('has the location %s delivered to the caller as %s', async (location, expected) => {
    const ways = [
      [await portOf('stock'), {}],
      [orders.sidecar.portOf('outgoing') ?? 0, { 'x-mesh-rpc-service': 'stock' }],
    ] as const;
    for (const [port, named] of ways) {
      const { headers } = await callPort(port, '/old', { headers: { ...named, 'x-location': location } });
      expect(headers.location).toBe(expected.replace('CALLED', `127.0.0.1:${port}`));
    }
    expect((await orders.call('stock', '/', { headers: { 'x-location': location } })).headers.location).toBe(location);
  });
});

describe('an application that takes itself out of service', () => {
  let second: MeshInstance;
  beforeAll(async () => void (second = await mesh.instance('stock', { name: 'second' })));
  afterAll(() => second.stop());

  /** `METHOD PATH BODY`, or `grpc TYPE BODY`. */
  async function report(line: string, instance = second): Promise<void> {
    const [method = '', path = '', body = ''] = line.split(' ');
    if (method === 'grpc') await call(open(instance), path, JSON.parse(body) as object);
    else expect((await callPort(registryOf(instance), path, { method, body })).status).toBeLessThan(300);
  }
  async function answering(): Promise<string[]> {
    const answers = [];
    for (let count = 0; count < 4; count++)
      answers.push(await orders.call('stock', '/', { method: 'POST', body: 'x' }));
    return [...new Set(answers.map(({ instance }) => instance))].toSorted();
  }
  const announced = (): number => mesh.operator.control.store.list('EndpointSlice').length;

  const eureka = '/eureka/apps/STOCK';
  const consul = '/v1/agent/service';
  const nacos = '/nacos/v1/ns/instance';
  const grpc = (fields: string): string => `grpc InstanceRequest {"serviceName":"stock",${fields}}`;

  it.each([
    [`DELETE ${eureka}/a`, `PUT ${eureka}/a?status=UP`, `POST ${eureka} {"instance":{"status":"UP"}}`],
    [`POST ${eureka} {"instance":{"status":"DOWN"}}`, 'POST /eureka/apps/OTHER {}', `PUT ${eureka}/a/status?value=UP`],
    [
      `POST ${eureka} <instance><status>DOWN</status></instance>`,
      `PUT ${eureka}/a/metadata`,
      `POST ${eureka} <instance/>`,
    ],
    [`PUT ${eureka}/a/status?value=OUT_OF_SERVICE`, `PUT ${eureka}/a?status=UP`, `DELETE ${eureka}/a/status`],
    [
      `PUT ${consul}/deregister/a`,
      'PUT /v1/agent/check/pass/service:a',
      `PUT ${consul}/register {"ID":"a","Name":"stock"}`,
    ],
    [
      `PUT ${consul}/maintenance/a?enable=true`,
      'PUT /v1/agent/check/pass/service:a',
      `PUT ${consul}/maintenance/a?enable=false`,
    ],
    [
      'PUT /v1/agent/check/fail/service%3Aa',
      'PUT /v1/agent/check/pass/service:b',
      'PUT /v1/agent/check/pass/service:a',
    ],
    [`DELETE ${nacos}?serviceName=G@@stock`, `PUT ${nacos}/beat?serviceName=stock`, `POST ${nacos} serviceName=stock`],
    [
      `PUT ${nacos} serviceName=stock&enabled=false`,
      `PUT ${nacos}?serviceName=stock&weight=2`,
      `PUT ${nacos}?serviceName=stock&enabled=true`,
    ],
    [grpc('"type":"deregisterInstance"'), grpc('"instance":{"enabled":false}'), grpc('"type":"registerInstance"')],
  ])('gets no calls after %s, even after %s, until %s', async (out, idle, back) => {
    const all = announced();
    await report(out);
    await report(idle);
    expect(await answering()).toEqual(['stock']);
    await expect.poll(announced).toBe(all - 1);
    await report(back);
    await expect.poll(answering).toEqual(['second', 'stock']);
  });

  it('stays in service when it deregisters something else, or when a web page sends the request', async () => {
    await report(`PUT ${consul}/register {"ID":"m","Name":"stock-management"}`);
    await report(`PUT ${consul}/register {"ID":"a","Name":"stock"}`);
    for (const line of [`PUT ${consul}/deregister/m`, 'DELETE /eureka/apps/OTHER/a']) await report(line);
    const ofPage = { method: 'POST', headers: { origin: 'http://a.test' }, body: '<status>DOWN</status>' };
    expect((await callPort(registryOf(second), eureka, ofPage)).status).toBe(403);
    expect(await answering()).toEqual(['second', 'stock']);
  });

  it('is in service when it deregisters first, and then registers under another name', async () => {
    await using third = await mesh.instance('stock', { name: 'third' });
    await report(`PUT ${consul}/deregister/x`, third);
    await report(`PUT ${consul}/register {"ID":"x","Name":"stock-api"}`, third);
    expect((await callPort(third.sidecar.admin.port, '/readyz')).status).toBe(200);
  });

  it('is not ready, and hands calls back even if no operator notifies the callers', async () => {
    await mesh.stopOperator();
    onTestFinished(() => mesh.startOperator());
    await report(`DELETE ${eureka}/a`);
    expect(await answering()).toEqual(['stock']);
    expect(await callPort(second.sidecar.admin.port, '/readyz')).toMatchObject({
      status: 503,
      body: expect.stringContaining('has deregistered') as string,
    });
  });
});

describe('--registry', () => {
  const pod = { KUBERNETES_SERVICE_HOST: '10.0.0.1' };
  const portFor = (flags: string[], env = {}) => readSidecarSettings(['--service=a', ...flags], env).registryPort;

  it('is on by default only in a Pod', () => {
    expect([portFor([]), portFor([], pod), portFor(['--registry=off'], pod)]).toEqual([null, 13_009, null]);
  });

  it("refuses non-loopback addresses and the application's port", () => {
    expect(() => portFor(['--registry=0.0.0.0:13009'])).toThrow('127.0.0.1 and a port up to 64535');
    expect(() => portFor(['--port=14009'], pod)).toThrow('--port 14009 is also a port of --registry');
  });

  it('does not start when its port is taken', async () => {
    const flags = [`--registry=127.0.0.1:${registryOf()}`];
    await expect(mesh.instance('orders', { flags })).rejects.toThrow(/--registry needs the ports .*EADDRINUSE/);
  });
});
