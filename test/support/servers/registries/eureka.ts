// Eureka for the contract suite: a stand-in with full lists and recent changes, and a client that fills either the
// stand-in or a real server.

import { type Fields, scalarText } from '#operator/features/registries/discovery/metadata.ts';
import { listOf, mappingOf } from '#proxy/common/primitives/mapping.ts';
import { type Call, type Reply, startJsonServer } from './json-server.ts';
import type { RegistryServer } from './registry-server.ts';

export interface EurekaServer extends RegistryServer {
  register(service: string, instance: Fields): Promise<void>;
  /** The instances as Eureka has them. */
  instances(service: string): Promise<Fields[]>;
}

const credentials = { username: 'gateway', password: 'pä:ss' };
const authorization = `Basic ${Buffer.from(`${credentials.username}:${credentials.password}`).toString('base64')}`;

export function eurekaClient(port: number): Omit<EurekaServer, 'breakHistory' | typeof Symbol.asyncDispose> {
  const send = async (method: string, names: readonly string[], body?: object): Promise<unknown> => {
    const url = `http://127.0.0.1:${port}/eureka/apps/${names.map(encodeURIComponent).join('/')}`;
    const headers = { authorization, accept: 'application/json', 'content-type': 'application/json' };
    const response = await fetch(url, { method, headers, ...(body !== undefined && { body: JSON.stringify(body) }) });
    const text = await response.text();
    if (!response.ok && method === 'POST') throw new Error(`Eureka answered ${response.status} for ${url}`);
    return response.ok && text !== '' ? JSON.parse(text) : null;
  };
  const instances = async (service: string): Promise<Fields[]> => {
    const { application } = mappingOf(await send('GET', [service.toUpperCase()]));
    return listOf(mappingOf(application)['instance']).map(mappingOf);
  };
  const register = async (service: string, fields: Fields): Promise<void> => {
    const dataCenterInfo = { '@class': 'com.netflix.appinfo.InstanceInfo$DefaultDataCenterInfo', name: 'MyOwn' };
    const app = service.toUpperCase();
    const usual = { app, hostName: 'host.test', status: 'UP', dataCenterInfo, leaseInfo: { durationInSecs: 3600 } };
    await send('POST', [app], { instance: { ...usual, ...fields } });
  };
  const remove = async (service: string, id: string) => {
    await send('DELETE', [service.toUpperCase(), id]);
  };
  return {
    ports: [port],
    spec: (route) => ({ type: 'eureka', endpoints: [`127.0.0.1:${route.portOf(port)}`], syncInterval: '50ms' }),
    register,
    instances,
    remove,
    put: (service, { id, address, port: $, routable = true }) =>
      register(service, {
        instanceId: id,
        ipAddr: address,
        port: { $, '@enabled': 'true' },
        status: routable ? 'UP' : 'DOWN',
      }),
    list: async (service) =>
      (await instances(service)).map(
        (each) => `${scalarText(each['ipAddr'])}:${scalarText(mappingOf(each['port'])['$'])}`,
      ),
    async forget(service) {
      for (const { instanceId } of await instances(service)) await remove(service, scalarText(instanceId));
    },
  };
}

export interface FakeEureka extends EurekaServer {
  readonly calls: readonly Call[];
  /**
   * If true, it acts like an old server: it has no list of changes, and writes a one-element list as the bare element.
   */
  isOld: boolean;
  /** Loses all instances and changes, without closing a connection, and registers itself as `self`. */
  restart(self: string): void;
}

export async function startFakeEureka(): Promise<FakeEureka> {
  const registry = new Map<string, Fields>();
  const changes = new Map<string, Fields>();
  let isProtected = false;
  let ghosts = 0;

  const many = (items: readonly unknown[]): unknown => (fake.isOld && items.length === 1 ? items[0] : items);
  const listing = (listed: Iterable<Fields>): Reply => {
    const statuses = Map.groupBy(registry.values(), ({ status }) => scalarText(status));
    const counts = [...statuses].map(([status, all]) => `${status}_${all.length}_`);
    const apps = [...Map.groupBy(listed, ({ app }) => app)].map(([name, all]) => ({ name, instance: many(all) }));
    return { body: { applications: { apps__hashcode: counts.toSorted().join(''), application: many(apps) } } };
  };
  const answer = ({ method, path, headers, body }: Call): Reply => {
    if (isProtected && headers.authorization !== authorization) return { status: 401 };
    const [app = '', id = ''] = path.split('/').slice(3).map(decodeURIComponent);
    if (method === 'POST') {
      const instance = mappingOf(mappingOf(JSON.parse(body))['instance']);
      const key = `${app}/${scalarText(instance['instanceId'])}`;
      for (const each of [registry, changes]) each.set(key, { ...instance, actionType: 'ADDED' });
      return { status: 204 };
    }
    if (method !== 'GET') {
      const instance = registry.get(`${app}/${id}`);
      if (instance !== undefined && method === 'DELETE') {
        registry.delete(`${app}/${id}`);
        changes.set(`${app}/${id}`, { ...instance, actionType: 'DELETED' });
      }
      return { status: instance === undefined ? 404 : 200 };
    }
    if (app === '') return listing(registry.values());
    if (app === 'delta') return fake.isOld ? { status: 403 } : listing(changes.values());
    const instance = [...registry.values()].filter((each) => each['app'] === app);
    return instance.length === 0 ? { status: 404 } : { body: { application: { name: app, instance } } };
  };

  const http = await startJsonServer(answer);
  const fake: FakeEureka = {
    ...eurekaClient(http.port),
    calls: http.calls,
    isOld: false,
    restart(self) {
      const instance = { app: self.toUpperCase(), instanceId: self, status: 'UP', actionType: 'ADDED' };
      for (const each of [registry, changes]) {
        each.clear();
        each.set(`${instance.app}/${self}`, instance);
      }
    },
    breakHistory() {
      changes.clear();
      registry.set(`GHOST/${++ghosts}`, { app: 'GHOST', instanceId: ghosts, status: 'STARTING' });
      return Promise.resolve();
    },
    protect() {
      isProtected = true;
      return Promise.resolve({
        right: credentials,
        wrong: { ...credentials, password: 'a-wrong-password' },
        [Symbol.asyncDispose]: () => Promise.resolve(void (isProtected = false)),
      });
    },
    [Symbol.asyncDispose]: async () => http[Symbol.asyncDispose](),
  };
  return fake;
}
