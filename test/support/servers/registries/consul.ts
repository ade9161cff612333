// Consul for the contract suite: a stand-in with the catalog and blocking queries, and a client that fills either the
// stand-in or a real agent.

import { EventEmitter, once } from 'node:events';
import { crc32 } from 'node:zlib';
import { type Fields, scalarText } from '#operator/features/registries/discovery/metadata.ts';
import { listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { type Call, type Reply, startJsonServer } from './json-server.ts';
import type { RegistryServer } from './registry-server.ts';

export interface ConsulServer extends RegistryServer {
  /** Writes a service and its checks to the catalog. */
  register(entry: Fields): Promise<void>;
}

/** Consul slows down with thousands of services on one node. */
const nodeOf = (service: string): string => `node-${crc32(service) % 500}`;

export function consulClient(port: number): Omit<ConsulServer, 'breakHistory' | typeof Symbol.asyncDispose> {
  const send = async (path: string, body?: object): Promise<unknown> => {
    const init = body === undefined ? {} : { method: 'PUT', body: JSON.stringify(body) };
    const response = await fetch(`http://127.0.0.1:${port}/v1/${path}`, { ...init, headers: admin });
    if (!response.ok) throw new Error(`Consul answered ${response.status}: ${await response.text()}`);
    return response.json();
  };
  const entries = async (service: string) => listOf(await send(`health/service/${encodeURIComponent(service)}`));
  const register = async (entry: Fields) => {
    await send('catalog/register', { Node: 'apps', Address: '192.0.2.200', ...entry });
  };
  return {
    ports: [port],
    spec: (route) => ({ type: 'consul', endpoints: [`127.0.0.1:${route.portOf(port)}`], syncInterval: '50ms' }),
    register,
    put(service, { id, address, port: Port, routable = true }) {
      const ID = `${service}#${id}`;
      const Check = { CheckID: ID, Name: 'alive', ServiceID: ID, Status: routable ? 'passing' : 'critical' };
      return register({ Node: nodeOf(service), Service: { ID, Service: service, Address: address, Port }, Check });
    },
    remove: async (service, id) => {
      await send('catalog/deregister', { Node: nodeOf(service), ServiceID: `${service}#${id}` });
    },
    async list(service) {
      const services = (await entries(service)).map((entry) => mappingOf(mappingOf(entry)['Service']));
      return services.map(({ Address, Port }) => `${scalarText(Address)}:${scalarText(Port)}`);
    },
    async forget(service) {
      for (const { Node, Service } of (await entries(service)).map(mappingOf)) {
        await send('catalog/deregister', { Node: mappingOf(Node)['Node'], ServiceID: mappingOf(Service)['ID'] });
      }
    },
  };
}

export const adminToken = 'token-of-the-administrator';
const admin = { 'x-consul-token': adminToken };

export interface FakeConsul extends ConsulServer {
  readonly calls: readonly Call[];
  /** If false, it acts like a proxy that forwards neither the node list nor the service list. */
  hasInternalApi: boolean;
  /** Loses the catalog and the index, without closing a connection. */
  restart(): void;
}

interface Registration {
  readonly node: Fields;
  readonly service: Fields;
  readonly checks: readonly unknown[];
}

export async function startFakeConsul(): Promise<FakeConsul> {
  const catalog = new Map<string, Registration>();
  const events = new EventEmitter().setMaxListeners(0);
  let index = 1000;
  let hidden: string | null = null;
  const changed = (to: number): Reply => {
    index = to;
    events.emit('change');
    return { body: true };
  };

  const answer = async ({ path, query, headers, body }: Call): Promise<Reply> => {
    const token = headers['x-consul-token'];
    if (token !== undefined && token !== adminToken) return { status: 403, body: 'ACL not found' };
    if (body !== '') {
      const { Node, Address, Service, ServiceID, Check = [] } = mappingOf(JSON.parse(body));
      const service = mappingOf(Service);
      const key = `${scalarText(Node)}/${scalarText(ServiceID ?? service['ID'])}`;
      if (path.endsWith('/deregister')) catalog.delete(key);
      else catalog.set(key, { node: { Node, Address }, service, checks: [Check].flat() });
      return changed(index + 1);
    }
    if (Number(query.get('index')) >= index) {
      const signal = AbortSignal.timeout(Number.parseInt(query.get('wait') ?? '', 10));
      await once(events, 'change', { signal }).catch(() => 'the wait is over');
    }
    const [, kind = '', name = ''] = /^\/v1\/(\w+\/\w+)\/(.*)$/.exec(decodeURIComponent(path)) ?? [];
    if (query.has('filter') && kind === 'health/service')
      return { body: [], headers: { 'x-consul-index': String(index) } };
    const all = [...catalog.values()];
    const asked = all.filter(({ service }) => kind !== 'health/service' || service['Service'] === name);
    const shown = asked.filter(({ service }) => token !== undefined || service['Service'] !== hidden);
    const filtered = shown.length < asked.length && { 'x-consul-results-filtered-by-acls': 'true' };
    const reply = (json: unknown): Reply => ({ body: json, headers: { 'x-consul-index': String(index), ...filtered } });
    if (kind === 'health/service') {
      return reply(shown.map(({ node, service, checks }) => ({ Node: node, Service: service, Checks: checks })));
    }
    if (fake.hasInternalApi && path === '/v1/catalog/services') {
      return reply(Object.fromEntries(shown.map(({ service }) => [scalarText(service['Service']), []])));
    }
    if (kind === 'health/state') {
      const checks = shown.flatMap(({ node, service, checks: own }) =>
        own.map((check): Fields => ({ ...mappingOf(check), Node: node['Node'], ServiceName: service['Service'] })),
      );
      return reply(checks.filter((check) => check['Status'] === name));
    }
    const nodes = Map.groupBy(shown, ({ node }) => node['Node']);
    if (kind === 'catalog/node') {
      const services = nodes.get(name)?.map(({ service }) => [scalarText(service['ID']), service] as const);
      return reply(services === undefined ? null : { Node: { Node: name }, Services: Object.fromEntries(services) });
    }
    if (!fake.hasInternalApi) return { status: 404 };
    return reply(
      [...nodes.values()].map((own) => ({
        ...own[0]?.node,
        Services: own.map(({ service }) => service),
        Checks: own.flatMap(({ checks }) => checks),
      })),
    );
  };

  const http = await startJsonServer(answer);
  const fake: FakeConsul = {
    ...consulClient(http.port),
    calls: http.calls,
    hasInternalApi: true,
    restart() {
      catalog.clear();
      changed(1);
    },
    breakHistory: () => Promise.resolve(void changed(Math.ceil(index / 2))),
    protect(service) {
      hidden = service;
      return Promise.resolve({
        right: { token: `${adminToken}\n` },
        wrong: { token: 'a-wrong-token' },
        [Symbol.asyncDispose]: () => Promise.resolve(void (hidden = null)),
      });
    },
    [Symbol.asyncDispose]: async () => http[Symbol.asyncDispose](),
  };
  return fake;
}
