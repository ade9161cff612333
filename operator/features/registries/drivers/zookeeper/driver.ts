// ZooKeeper: an instance is the node `<prefix>/<service>/<id>`, as Curator and Spring Cloud write it. Only the services
// that pools name are watched.

import { unescape } from 'node:querystring';
import type { Announcement, Driver, Instance } from '#operator/features/registries/discovery/driver.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import type { Link } from '#operator/features/registries/discovery/link.ts';
import { Rereading } from '#operator/features/registries/discovery/rereading.ts';
import {
  announcedIn,
  instancesOf,
  markedId,
  markedName,
} from '#operator/features/registries/discovery/stored-instances.ts';
import { access, catchUp, childrenOf, dataOf, isValidPath, NodeError, remove, write } from './nodes.ts';
import { Session } from './session.ts';

const servicesAtOnce = 100;
const sessions = new WeakMap<Link, Promise<Session>>();

export const zookeeperDriver: Driver = {
  async watch(link, watch) {
    const session = await sessionOf(link);
    const rereading = new Rereading(link, watch);
    const start = rootOf(link).length + 1;
    session.onNotification = (path) => {
      // The path is that of a service or of an instance.
      rereading.changed(path.slice(start));
      rereading.changed(path.slice(start, path.lastIndexOf('/')));
    };
    const readOne = async (service: string) => [service, await readService(link, service)] as const;
    const read = async (services: readonly string[]) => new Map(await inBatches(services, readOne));
    const lost = session.ended.then((reason) => {
      if (!link.signal.aborted) throw reason;
    });
    await Promise.race([lost, rereading.run({ read, probe: () => catchUp(session) })]);
  },

  async read(link, service) {
    await catchUp(await sessionOf(link));
    const result = await readService(link, service);
    if (result instanceof RegistryError) throw result;
    return result;
  },

  announcer: {
    async list(link, owner) {
      const session = await sessionOf(link);
      await catchUp(session);
      const services = await childrenOf(session, rootOf(link) || '/', false);
      const found = await inBatches(services, async (service) => {
        const path = pathOf(link, service);
        // A service that we may not read has none of our entries.
        const names = await childrenOf(session, path, false).catch(unlessFatal);
        const own: Announcement[] = [];
        for (const name of names instanceof NodeError ? [] : names) {
          const id = markedId(name, owner);
          if (id !== null) own.push({ ...announcedIn(await dataOf(session, `${path}/${name}`, false)), service, id });
        }
        return own;
      });
      return found.flat();
    },
    async put(link, owner, announcement) {
      const name = markedName(announcement.id, owner);
      const rules = link.credentials.username === undefined ? access.open : access.creatorWrites;
      const path = `${pathOf(link, announcement.service)}/${name}`;
      await write(await sessionOf(link), path, curatorJson(name, announcement), rules);
    },
    async remove(link, owner, { service, id }) {
      await remove(await sessionOf(link), `${pathOf(link, service)}/${markedName(id, owner)}`);
    },
  },
};

function sessionOf(link: Link): Promise<Session> {
  const session = sessions.get(link) ?? link.connect().then((socket) => Session.open(link, socket));
  sessions.set(link, session);
  return session;
}

/** Also watches the service and each of its instances. */
async function readService(link: Link, service: string): Promise<readonly Instance[] | RegistryError> {
  const session = await sessionOf(link);
  try {
    const path = pathOf(link, service);
    const names = (await childrenOf(session, path, true)).toSorted();
    const entries = names.map(async (name) => ({ name, value: await dataOf(session, `${path}/${name}`, true) }));
    return instancesOf(await Promise.all(entries));
  } catch (error) {
    return unlessFatal(error);
  }
}

function unlessFatal(error: unknown): NodeError {
  if (error instanceof NodeError) return error;
  throw error;
}

async function inBatches<T>(services: readonly string[], read: (service: string) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  for (let start = 0; start < services.length; start += servicesAtOnce) {
    results.push(...(await Promise.all(services.slice(start, start + servicesAtOnce).map(read))));
  }
  return results;
}

/** The path of an endpoint is a chroot, as in ZooKeeper's connection strings. The root is ''. */
function rootOf({ endpoint, spec }: Link): string {
  return `${unescape(endpoint.path)}/${spec.zookeeper.prefix}`.replaceAll(/\/+/g, '/').replace(/\/$/, '');
}

function pathOf(link: Link, service: string): string {
  const path = `${rootOf(link)}/${service}`;
  if (isValidPath(path)) return path;
  const remedy = 'check the name of the service and `zookeeper.prefix`';
  throw new NodeError('BadResponse', `${JSON.stringify(path)} is not a valid path in ZooKeeper; ${remedy}`);
}

/** Spring Cloud needs the class of the payload, and the template from which it builds the URL. */
function curatorJson(id: string, { service: name, address, port, scheme, tags = [], weight }: Announcement): string {
  const metadata = { instance_status: 'UP', tags: tags.join(',') || undefined, weight: weight?.toString() };
  const parts = ['scheme', '://', 'address', ':', 'port'].map((value, i) => ({ value, variable: i % 2 === 0 }));
  return JSON.stringify({
    name,
    id,
    address,
    port,
    sslPort: scheme === 'https' ? port : null,
    payload: { '@class': 'org.springframework.cloud.zookeeper.discovery.ZookeeperInstance', id, name, metadata },
    registrationTimeUTC: Date.now(),
    serviceType: 'PERMANENT',
    uriSpec: { parts },
  });
}
