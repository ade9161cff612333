// Crosses what lasts with what changes. After a withdrawal, exactly the connections concerned end, each with the reason of
// its protocol and one log line. After a harmless change, none does. TCP into a sidecar needs interception, so
// test/kubernetes/interception/lasting.test.ts has that row.

import { readFile, writeFile } from 'node:fs/promises';
import { type AddressInfo, connect, type Server } from 'node:net';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { KeyedCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { startProxy } from '#proxy/main.ts';
import { readProxySettings } from '#proxy/settings.ts';
import {
  type LastingClient,
  lastingEvents,
  lastingGrpc,
  lastingMqtt,
  lastingSocket,
  lastingWebSocket,
} from '#test/support/clients/lasting-clients.ts';
import { connackCode, passwordLine } from '#test/support/clients/mqtt-access.ts';
import { asYaml, ownManifest } from '#test/support/fixtures/mesh-manifests.ts';
import { gatewayObject, streamService } from '#test/support/fixtures/stream-manifests.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { base64 } from '#test/support/fixtures/tls-manifests.ts';
import { certify, type Mesh, type MeshInstance, startMesh } from '#test/support/gateway/mesh.ts';
import { listen, reservePort } from '#test/support/ports.ts';
import { grpcStreamEcho, tcpEcho, webEcho } from '#test/support/servers/lasting-servers.ts';
import { until } from '#test/support/until.ts';

const drainMs = 100;
const [factory, partner, spare] = [testAuthority('factory'), testAuthority('partner'), testAuthority('spare')];
const own = factory.server('localhost');
const [good, stolen, ofPartner] = [factory.client('good'), factory.client('stolen'), partner.client('guest')];
const users = { ada: passwordLine('ada', 'a'), bob: passwordLine('bob', 'b'), eve: passwordLine('eve', 'e') };
const partnerList = partner.revocationList([]);

const usual = {
  labels: {},
  users: [users.ada, users.bob],
  acl: 'pattern readwrite #',
  anonymous: true,
  cas: [factory.ca, partner.ca],
  lists: [factory.revocationList([]), partnerList],
  hasGrant: true,
  /** The Service in the other namespace is the only backend of the TCP and TLS routes that lead there. */
  farBackend: { name: 'far', namespace: 'other', port: 1 } as object,
  ordersTenant: 'default',
  allowedPaths: '/(public|reports)/.*',
  canaries: [] as object[],
};
type Settings = typeof usual;

const ports = { mqtt: 0, open: 0, mqtts: 0, http: 0, near: 0, far: 0, tls: 0, echo: 0 };

function manifests({ labels, cas, lists, anonymous, ...settings }: Settings): string {
  const address = '127.0.0.1';
  const secret = (name: string, stringData: object) => ({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, labels },
    stringData,
  });
  const from = (key: string) => ({ valueFrom: { secretKeyRef: { name: 'access', key } } });
  const route = (kind: string, name: string, sectionName: string, backend: object) =>
    gatewayObject(
      kind,
      { name, labels },
      {
        parentRefs: [{ name: 'edge', sectionName }],
        ...(kind === 'TLSRoute' && { hostnames: [`${name}.test`] }),
        rules: [{ backendRefs: [backend] }],
      },
    );
  const near = { name: 'near', port: 1 };
  const allow = [{ from: ['auditor'], pathRegex: settings.allowedPaths }];
  const grant = {
    from: ['TCPRoute', 'TLSRoute'].map((kind) => ({ group: 'gateway.networking.k8s.io', kind, namespace: 'default' })),
    to: [{ group: '', kind: 'Service' }],
  };
  return asYaml([
    secret('access', { passwd: settings.users.join('\n'), acl: settings.acl }),
    secret('own', { 'tls.crt': own.certificate, 'tls.key': own.key }),
    { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'cas' }, data: { 'ca.crt': cas.join('') } },
    ownManifest('MQTTProxy', 'default/users', {
      address,
      port: ports.mqtt,
      anonymous,
      passwordFile: from('passwd'),
      aclFile: from('acl'),
    }),
    ownManifest('MQTTProxy', 'default/open', { address, port: ports.open, anonymous }),
    ownManifest('MQTTProxy', 'default/certified', {
      address,
      port: ports.mqtts,
      useTLS: true,
      certificateRefs: [{ name: 'own' }],
      caCertBase64: base64(cas.join('')),
      tls: { crlBase64: base64(lists.join('')) },
    }),
    ownManifest('HTTPServer', 'default/web', {
      address,
      port: ports.http,
      rules: [{ paths: [{ path: '/mqtt', mqttProxy: 'users' }] }],
    }),
    gatewayObject(
      'Gateway',
      { name: 'edge', labels },
      {
        gatewayClassName: 'easegress',
        tls: {
          frontend: { default: { validation: { caCertificateRefs: [{ group: '', kind: 'ConfigMap', name: 'cas' }] } } },
        },
        listeners: [
          { name: 'near', protocol: 'TCP', port: ports.near },
          { name: 'far', protocol: 'TCP', port: ports.far },
          {
            name: 'https',
            protocol: 'HTTPS',
            port: ports.tls,
            hostname: 'web.test',
            tls: { certificateRefs: [{ name: 'own' }] },
          },
          {
            name: 'tls',
            protocol: 'TLS',
            port: ports.tls,
            tls: { mode: 'Terminate', certificateRefs: [{ name: 'own' }] },
          },
        ],
      },
    ),
    route('TCPRoute', 'near', 'near', near),
    route('TCPRoute', 'far', 'far', settings.farBackend),
    route('TLSRoute', 'near', 'tls', near),
    route('TLSRoute', 'far', 'tls', settings.farBackend),
    ...streamService('near', ports.echo),
    ...streamService('far', ports.echo, 'other'),
    ...(settings.hasGrant ? [gatewayObject('ReferenceGrant', { name: 'routes', namespace: 'other' }, grant)] : []),
    ownManifest('ServiceMesh', 'shop/mesh', {
      services: [
        { name: 'web', allow },
        { name: 'rpc', allow, protocol: 'http2' },
        { name: 'orders', tenant: settings.ordersTenant },
        { name: 'auditor', tenant: 'finance' },
      ],
      canaries: settings.canaries,
    }),
  ]);
}

const run = new AsyncDisposableStack();
let mesh: Mesh;
let sidecars: Record<'web' | 'rpc', MeshInstance>;

const keysOf = ({ certificate, key }: KeyedCertificate) => ({ cert: certificate, key, rejectUnauthorized: false });
const mqtt = (port: number, login = {}) => lastingMqtt(`mqtt://127.0.0.1:${port}`, login);
const mqtts = (keys: KeyedCertificate) => lastingMqtt(`mqtts://127.0.0.1:${ports.mqtts}`, keysOf(keys));
const mqttOverWebSocket = (login = {}) => lastingMqtt(`ws://127.0.0.1:${ports.http}/mqtt`, login);
const tls = (name: string, keys: KeyedCertificate) =>
  lastingSocket(connectTls({ host: '127.0.0.1', port: ports.tls, servername: `${name}.test`, ...keysOf(keys) }));
const [ada, bob] = [
  { username: 'ada', password: 'a' },
  { username: 'bob', password: 'b' },
];

/** The caller bypasses its own sidecar, so that only the receiver can end its calls. */
async function dial(caller: string, service: 'web' | 'rpc'): Promise<TLSSocket> {
  return connectTls({
    host: '127.0.0.1',
    port: sidecars[service].sidecar.portOf('incoming') ?? 0,
    ALPNProtocols: [service === 'rpc' ? 'h2' : 'http/1.1'],
    checkServerIdentity: () => undefined,
    ...(await certify(mesh, `shop/${caller}`)),
  });
}

function callsOf(caller: string, folder: string): Record<string, () => Promise<LastingClient>> {
  return {
    [`${caller} ${folder} WebSocket`]: async () => lastingWebSocket(await dial(caller, 'web'), `/${folder}/chat`),
    [`${caller} ${folder} events`]: async () => lastingEvents(await dial(caller, 'web'), `/${folder}/events`),
    [`${caller} ${folder} gRPC`]: async () => lastingGrpc(await dial(caller, 'rpc'), `/${folder}/Chat`),
    [`${caller} ${folder} upload`]: async () => lastingGrpc(await dial(caller, 'rpc'), `/${folder}/Collect`, false),
  };
}

const openers: Record<string, () => LastingClient | Promise<LastingClient>> = {
  'MQTT ada': () => mqtt(ports.mqtt, ada),
  'MQTT bob': () => mqtt(ports.mqtt, bob),
  'MQTT nameless': () => mqtt(ports.mqtt),
  'MQTT stranger': () => mqtt(ports.open, { username: 'anybody' }),
  'MQTT/WebSocket ada': () => mqttOverWebSocket(ada),
  'MQTT/WebSocket bob': () => mqttOverWebSocket(bob),
  'MQTT/WebSocket nameless': () => mqttOverWebSocket(),
  'MQTT/TLS good': () => mqtts(good),
  'MQTT/TLS stolen': () => mqtts(stolen),
  'MQTT/TLS partner': () => mqtts(ofPartner),
  'TCP near': () => lastingSocket(connect(ports.near, '127.0.0.1')),
  'TCP far': () => lastingSocket(connect(ports.far, '127.0.0.1')),
  'TLS near': () => tls('near', good),
  'TLS far': () => tls('far', good),
  'TLS partner': () => tls('near', ofPartner),
  ...callsOf('orders', 'any'),
  ...callsOf('auditor', 'public'),
  ...callsOf('auditor', 'reports'),
};
const clients = new Map<string, LastingClient>();
let applied = '';

async function apply(changes: Partial<Settings>): Promise<void> {
  const text = manifests({ ...usual, ...changes });
  if (text !== applied) await mesh.apply((applied = text));
  await untilCurrent();
}

async function untilCurrent(): Promise<void> {
  await mesh.operator.control.loop.settled();
  await until('the proxy and the sidecars have the change', () => {
    const rows = mesh.operator.control.sessions.rows('all').filter(({ phase }) => phase === 'open');
    return rows.length === 3 && rows.every(({ version, wanted }) => version === wanted);
  });
}

/** How the clients have ended that are not open, after all drains are over. */
async function endings(): Promise<Record<string, string>> {
  await sleep(3 * drainMs);
  const states = await Promise.all([...clients].map(async ([name, client]) => [name, await client.state()]));
  return Object.fromEntries(states.filter(([, state]) => state !== 'open'));
}

/** The number of ended connections that the log tells of. */
function logged(): number {
  const lines = mesh.infos.filter(({ message }) => /^(disconnected an MQTT|ended connections)/.test(message));
  return lines.reduce((sum, { fields }) => sum + Number(fields['connections'] ?? 1), 0);
}

async function serve(server: Server): Promise<number> {
  await listen(server);
  run.defer(() => void server.close());
  return (server.address() as AddressInfo).port;
}

/** Stands in for an API server that fails the read of a Secret, which has got a new label meanwhile. */
async function withUnreadSecret(work: () => Promise<void>): Promise<void> {
  const { store } = mesh.operator.control;
  const secret = store.get('Secret/default/access') ?? expect.unreachable();
  store.apply([{ type: 'upsert', object: { ...secret, spec: {}, version: 'newer', unread: true } }]);
  await untilCurrent();
  await work();
  store.apply([{ type: 'upsert', object: secret }]);
  await untilCurrent();
}

async function rotateRoot(): Promise<void> {
  const file = join(mesh.stateDir, 'mesh-ca.json');
  const renew = () => Promise.all(Object.values(sidecars).map(({ sidecar }) => sidecar.identity.renew()));
  const { ca: former } = await certify(mesh, 'shop/orders');
  await writeFile(join(mesh.stateDir, 'mesh-ca.rotate'), '');
  await renew();
  for (const field of ['nextFrom', 'formerUntil']) {
    const stored = JSON.parse(await readFile(file, 'utf8'));
    await writeFile(file, JSON.stringify({ ...stored, ring: { ...stored.ring, [field]: 1 } }));
    await renew();
  }
  expect((await certify(mesh, 'shop/orders')).ca).not.toContain(former);
}

beforeAll(async () => {
  for (const name of Object.keys(ports) as (keyof typeof ports)[]) ports[name] = await reservePort();
  ports.echo = await serve(tcpEcho());
  mesh = run.use(await startMesh((applied = manifests(usual))));
  const deadline = `--deadline=${drainMs}ms`;
  const start = async (service: string, server: Server) =>
    mesh.instance(service, { namespace: 'shop', flags: [`--port=${await serve(server)}`, deadline] });
  sidecars = { web: await start('web', webEcho()), rpc: await start('rpc', grpcStreamEcho()) };
  const flags = ['--threads=0', '--admin=127.0.0.1:0', '--access-log=off', '--grace=0s', deadline, ...mesh.access];
  run.use(await startProxy(readProxySettings(flags, {}), { log: mesh.logOf('proxy') }));
  run.defer(() => clients.forEach((client) => client[Symbol.dispose]()));
});

afterAll(() => run.disposeAsync());

beforeEach(async () => {
  await apply({});
  for (const [name, open] of Object.entries(openers)) {
    if (clients.get(name)?.ending === null) continue;
    clients.get(name)?.[Symbol.dispose]();
    clients.set(name, await open());
    expect(await clients.get(name)?.state(), name).toBe('open');
  }
  mesh.infos.length = 0;
});

const notAuthorized = 'DISCONNECT 0x87';
const ofBob = { 'MQTT bob': notAuthorized, 'MQTT/WebSocket bob': notAuthorized };
const ofAnonymous = {
  'MQTT nameless': notAuthorized,
  'MQTT stranger': notAuthorized,
  'MQTT/WebSocket nameless': notAuthorized,
};
const ofGrant = { 'TCP far': 'closed', 'TLS far': 'closed' };
const ofCalls = (prefix: string) => ({
  [`${prefix} WebSocket`]: 'Close 1001',
  [`${prefix} events`]: 'aborted',
  [`${prefix} gRPC`]: 'grpc-status 7',
  [`${prefix} upload`]: 'grpc-status 7',
});
const faultyAcl = `${usual.acl}\ntopic denied a`;
const overdue = [factory.revocationList([], -1), partnerList];

describe('a withdrawal', () => {
  it.each<[string, Partial<Settings>, Record<string, string>]>([
    ['a removed user', { users: [users.ada] }, ofBob],
    ['a removed user, while the ACL has a faulty line', { users: [users.ada], acl: faultyAcl }, ofBob],
    ['a changed password', { users: [users.ada, passwordLine('bob', 'other')] }, ofBob],
    ['`anonymous`', { anonymous: false }, ofAnonymous],
    ['`anonymous`, while the ACL has a faulty line', { anonymous: false, acl: faultyAcl }, ofAnonymous],
    [
      'a revoked certificate',
      { lists: [factory.revocationList([stolen]), partnerList] },
      { 'MQTT/TLS stolen': notAuthorized },
    ],
    ['a removed CA', { cas: [factory.ca] }, { 'MQTT/TLS partner': notAuthorized, 'TLS partner': 'closed' }],
    ['a deleted ReferenceGrant', { hasGrant: false }, ofGrant],
    [
      'a deleted ReferenceGrant, of a Service that its routes have left',
      { hasGrant: false, farBackend: { name: 'near', port: 1 } },
      ofGrant,
    ],
    ['a removed caller', { ordersTenant: 'sales' }, ofCalls('orders any')],
    ['an `allow` that is narrowed to other paths', { allowedPaths: '/public/.*' }, ofCalls('auditor reports')],
  ])('ends exactly those concerned: %s', async (_, changes, expected) => {
    await apply(changes);
    await until(
      'the clients have ended',
      () => Object.keys(expected).every((name) => clients.get(name)?.ending),
      20,
    ).catch(() => {});
    expect(await endings()).toEqual(expected);
    expect(logged()).toBe(Object.keys(expected).length);
  });

  it('is final for new clients too while the ACL has a faulty line, and no user can be added meanwhile', async () => {
    const codes = async () => ({
      ada: await connackCode(ports.mqtt, ada),
      bob: await connackCode(ports.mqtt, bob),
      eve: await connackCode(ports.mqtt, { username: 'eve', password: 'e' }),
    });
    await apply({ users: [users.ada, users.eve], acl: faultyAcl });
    expect(await codes()).toEqual({ ada: 0, bob: 0x87, eve: 0x87 });
    await apply({});
    expect(await codes()).toEqual({ ada: 0, bob: 0, eve: 0x87 });
  });
});

describe('a harmless change', () => {
  const canary = {
    name: 'beta',
    selector: { matchServices: ['web'], matchInstanceLabels: { version: 'v2' } },
    trafficRules: { percent: 5 },
  };

  it.each<[string, () => Promise<void>]>([
    [
      'a reissued revocation list',
      () => apply({ lists: [factory.revocationList([factory.client('lost')]), partnerList] }),
    ],
    ['a second CA', () => apply({ cas: [...usual.cas, spare.ca] })],
    [
      'a second CA, while a list is overdue',
      () => apply({ lists: overdue }).then(() => apply({ lists: overdue, cas: [...usual.cas, spare.ca] })),
    ],
    ["a rotation of the mesh's root", rotateRoot],
    ['an added user', () => apply({ users: Object.values(users) })],
    ['a faulty line in the ACL', () => apply({ acl: faultyAcl })],
    ['another backend for the routes', () => apply({ farBackend: { name: 'near', port: 1 } })],
    ['a wider `allow`', () => apply({ allowedPaths: '/.*' })],
    ['a label', () => apply({ labels: { team: 'devices' } })],
    ['a new canary', () => apply({ canaries: [canary] })],
    [
      'an operator that restarts',
      () =>
        mesh
          .stopOperator()
          .then(() => mesh.startOperator())
          .then(untilCurrent),
    ],
    [
      'an operator that cannot read a Secret',
      () =>
        withUnreadSecret(async () => {
          expect(await connackCode(ports.mqtt, ada)).toBe(0x88);
          expect(await endings()).toEqual({});
        }),
    ],
  ])('ends nobody: %s', async (_, change) => {
    await change();
    expect(await endings()).toEqual({});
    expect(logged()).toBe(0);
  });
});
