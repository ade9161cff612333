// A stand-in for Nacos, with the gRPC API and one version of the HTTP API.

import { createServer, type Http2Session, type ServerHttp2Stream } from 'node:http2';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { encodeFrame, FrameReader, type Payload } from '#proxy/common/primitives/nacos-payload.ts';
import { type Fields, scalarText } from '#operator/features/registries/discovery/metadata.ts';
import { listen } from '#test/support/ports.ts';
import { type Call, type Reply, startJsonServer } from './json-server.ts';
import type { RegistryServer } from './registry-server.ts';

export interface FakeNacos extends RegistryServer {
  /** The types of the gRPC messages that have arrived. */
  readonly received: readonly string[];
  readonly calls: readonly Call[];
  /** An offset for the `lastRefTime` of all further responses. */
  clockMs: number;
  register(service: string, id: string, host: Fields): void;
  hosts(service: string): Fields[];
}

export interface FakeNacosOptions {
  readonly api: 'v1' | 'v3';
  /** False: the gRPC port closes each connection, as a firewall might. */
  readonly grpc: boolean;
}

interface Client {
  readonly stream: ServerHttp2Stream;
  readonly subscribed: Set<string>;
}

const credentials = { username: 'gateway', password: 'p&ss=wörd' };
const keyOf = (service: string): string => (service.includes('@@') ? service : `DEFAULT_GROUP@@${service}`);

export async function startFakeNacos({ api, grpc }: FakeNacosOptions): Promise<FakeNacos> {
  const services = new Map<string, Map<string, Fields>>();
  const clients = new Map<Http2Session | undefined, Client>();
  const sessions = new Set<Http2Session>();
  const received: string[] = [];
  let token: string | null = null;
  let sequence = 0;

  const hosts = (service: string): Fields[] => [...(services.get(keyOf(service))?.values() ?? [])];
  const info = (key: string): Fields => {
    const [groupName, name] = key.split('@@');
    return { name, groupName, clusters: '', cacheMillis: 10_000, lastRefTime: ++fake.clockMs, hosts: hosts(key) };
  };
  const ask = ({ stream }: Client, type: string, body: Fields): void => {
    if (stream.writable) stream.write(encodeFrame({ type, body: { ...body, requestId: String(++sequence) } }));
  };
  const set = (service: string, id: string, host: Fields | null): void => {
    const key = keyOf(service);
    const own = services.get(key) ?? new Map<string, Fields>();
    services.set(key, own);
    if (host === null) own.delete(id);
    else own.set(id, { weight: 1, healthy: true, enabled: true, clusterName: 'DEFAULT', metadata: {}, ...host });
    for (const client of clients.values()) {
      if (client.subscribed.has(key)) ask(client, 'NotifySubscriberRequest', { serviceInfo: info(key) });
    }
  };
  const names = (group: unknown): string[] =>
    [...services.keys()].map((key) => key.split('@@')).flatMap(([own, name = '']) => (own === group ? name : []));

  const answerHttp = ({ method, path, query, headers, body }: Call): Reply => {
    if (!path.startsWith(`/nacos/${api}/`)) return { status: 404 };
    const asked = Object.fromEntries([...query, ...new URLSearchParams(body)]);
    const ok = (v1: unknown, data: unknown): Reply => ({ body: api === 'v1' ? v1 : { code: 0, data } });
    if (path.endsWith('/login')) {
      return asked['password'] === credentials.password ? { body: { accessToken: token } } : { status: 500 };
    }
    if (token !== null && headers.authorization !== `Bearer ${token}`) return { status: 403 };
    if (path.endsWith('/service/list')) {
      const doms = names(asked['groupName'] ?? asked['groupNameParam']);
      return ok({ count: doms.length, doms }, { pageItems: doms.map((name) => ({ name })) });
    }
    const key = `${asked['groupName']}@@${asked['serviceName']}`;
    if (path.endsWith('/instance/list')) return ok(info(key), hosts(key));
    if (path.endsWith('/beat') || 'heartBeat' in asked) return ok({ code: 10_200 }, 'ok');
    const { ip, port, weight, metadata = '{}' } = asked;
    const host = { ip, port: Number(port), weight: Number(weight), metadata: mappingOf(JSON.parse(metadata)) };
    set(key, `${ip}:${port}`, method === 'DELETE' ? null : host);
    return ok('ok', 'ok');
  };

  const answerGrpc = (client: Client | undefined, { type, headers, body }: Payload): [string, Fields] => {
    const failure = (errorCode: number): [string, Fields] => ['ErrorResponse', { resultCode: 500, errorCode }];
    if (type === 'ServerCheckRequest') return ['ServerCheckResponse', { connectionId: String(++sequence) }];
    if (client === undefined) return failure(301);
    if (type === 'HealthCheckRequest') return ['HealthCheckResponse', {}];
    if (token !== null && headers?.['accessToken'] !== token) return failure(403);
    const { groupName, serviceName, subscribe, instance, type: verb } = mappingOf(body);
    const key = `${scalarText(groupName)}@@${scalarText(serviceName)}`;
    if (type === 'ServiceListRequest') return ['ServiceListResponse', { serviceNames: names(groupName) }];
    if (type === 'ServiceQueryRequest') return ['QueryServiceResponse', { serviceInfo: info(key) }];
    if (type === 'InstanceRequest') {
      const host = mappingOf(instance);
      set(key, `${scalarText(host['ip'])}:${scalarText(host['port'])}`, verb === 'registerInstance' ? host : null);
      return ['InstanceResponse', { type: verb }];
    }
    if (type !== 'SubscribeServiceRequest') return failure(302);
    if (subscribe === true) client.subscribed.add(key);
    else client.subscribed.delete(key);
    return ['SubscribeServiceResponse', { serviceInfo: info(key) }];
  };

  const h2 = createServer();
  h2.on('session', (session) => {
    sessions.add(session.on('close', () => sessions.delete(session)));
    if (!grpc) session.destroy();
  });
  h2.on('stream', (stream: ServerHttp2Stream, headers) => {
    const { session } = stream;
    const reader = new FrameReader(1 << 20);
    stream.respond({ ':status': 200, 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' })).on('error', () => {});
    stream.on('data', (chunk: Buffer) => {
      for (const payload of reader.push(chunk)) {
        received.push(payload.type);
        if (headers[':path'] === '/Request/request') {
          const [type, body] = answerGrpc(clients.get(session), payload);
          stream.end(encodeFrame({ type, body: { resultCode: 200, ...body } }));
        } else if (payload.type === 'ConnectionSetupRequest') {
          // The real server also registers a connection a moment later.
          const timer = setTimeout(() => clients.set(session, { stream, subscribed: new Set() }), 5);
          stream.on('close', () => {
            clearTimeout(timer);
            clients.delete(session);
          });
        }
      }
    });
  });
  await listen(h2);
  const grpcPort = Number(mappingOf(h2.address())['port']);
  const http = await startJsonServer(answerHttp);

  const fake: FakeNacos = {
    ports: [http.port, grpcPort],
    received,
    calls: http.calls,
    clockMs: Date.now(),
    register: set,
    hosts,
    spec: (route) => ({
      type: 'nacos',
      endpoints: [`127.0.0.1:${route.portOf(http.port)}`],
      syncInterval: '50ms',
      nacos: { grpcPort: route.portOf(grpcPort) },
    }),
    put(service, { id, address: ip, port, routable: healthy = true }) {
      set(service, id, { ip, port, healthy });
      return Promise.resolve();
    },
    remove(service, id) {
      set(service, id, null);
      return Promise.resolve();
    },
    list: (service) => Promise.resolve(hosts(service).map(({ ip, port }) => `${scalarText(ip)}:${scalarText(port)}`)),
    forget(service) {
      for (const id of services.get(keyOf(service))?.keys() ?? []) set(service, id, null);
      return Promise.resolve();
    },
    breakHistory() {
      for (const client of clients.values()) ask(client, 'ConnectResetRequest', {});
      return Promise.resolve();
    },
    protect() {
      token = `token-${++sequence}`;
      return Promise.resolve({
        right: credentials,
        wrong: { ...credentials, password: 'a-wrong-password' },
        expireTokens: () => Promise.resolve(void (token = `token-${++sequence}`)),
        [Symbol.asyncDispose]: () => Promise.resolve(void (token = null)),
      });
    },
    async [Symbol.asyncDispose]() {
      for (const session of sessions) session.destroy();
      h2.close();
      await http[Symbol.asyncDispose]();
    },
  };
  return fake;
}
