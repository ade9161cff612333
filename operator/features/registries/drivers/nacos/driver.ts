// Watches Nacos by subscriptions over gRPC. Firewalls and load balancers often pass only the HTTP port, so the driver
// polls over HTTP for as long as the gRPC port does not answer.

import { type Driver, eachService, type Instance, type Watch } from '#operator/features/registries/discovery/driver.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import type { Link } from '#operator/features/registries/discovery/link.ts';
import { type Fields, inBatches, textOf } from '#operator/features/registries/discovery/metadata.ts';
import { poll } from '#operator/features/registries/discovery/poll.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { announcer } from './announcer.ts';
import { GrpcConnection, RefusedError } from './grpc-connection.ts';
import { hostsOf, httpApi, nameOf, routable } from './http-api.ts';

/** How long the first poll waits for the gRPC connection. */
const headStartMs = 1000;
const grpcRetryMs = 30_000;
/** Nacos closes a connection that is silent for 20 seconds. */
const healthCheckMs = 5000;
/** A subscription is repeated this often, in case a push was lost. */
const refreshMs = 60_000;

const connections = new WeakMap<Link, GrpcConnection>();

export const nacos: Driver = {
  async watch(link, watch) {
    const connection = await pollUntilConnected(link, watch);
    if (connection === null) return;
    connections.set(link, connection);
    await Promise.race([connection.ended, subscribe(link, watch, connection), checkHealth(link, watch, connection)]);
  },
  read,
  announcer,
};

async function read(link: Link, service: string): Promise<Instance[]> {
  const connection = connections.get(link);
  if (connection === undefined) return routable(link, await httpApi(link).hosts(service));
  const { serviceInfo } = await connection.call('ServiceQueryRequest', requestFor(link, service));
  return routable(link, hostsOf(mappingOf(serviceInfo)['hosts']));
}

/** Returns null if the link closes first. */
async function pollUntilConnected(link: Link, watch: Watch): Promise<GrpcConnection | null> {
  const connected = new AbortController();
  const failed = new AbortController();
  const signal = AbortSignal.any([link.signal, connected.signal]);
  const connect = async (): Promise<GrpcConnection | null> => {
    while (!link.signal.aborted) {
      // A server-wide problem also fails the poll, which reports it.
      const connection = await GrpcConnection.open(link).catch(() => null);
      (connection === null ? failed : connected).abort();
      if (connection !== null) return connection;
      await link.pause(grpcRetryMs);
    }
    return null;
  };
  const connecting = connect();
  await link.pause(headStartMs, AbortSignal.any([signal, failed.signal]));
  await poll(link, watch, () => readAll(link, watch), signal);
  return connecting;
}

async function readAll(link: Link, watch: Watch): Promise<void> {
  const failures = await inBatches(watch.services, async (service) => {
    try {
      watch.report(service, await read(link, service));
      return [];
    } catch (error) {
      if (!(error instanceof RegistryError) || error.reason === 'Unreachable') throw error;
      return [{ service, error }];
    }
  });
  // A name or a permission may be wrong for one service alone.
  const [first] = failures.flat();
  if (first !== undefined && failures.every((each) => each.length > 0)) throw first.error;
  for (const { service, error } of failures.flat()) watch.fail(service, error);
  if (first === undefined) watch.alive();
}

function subscribe(link: Link, watch: Watch, connection: GrpcConnection): Promise<void> {
  // A service may have two spellings: with its group and without.
  const listeners = new Map<string, Set<(info: Fields) => void>>();
  connection.onPush = (info) => {
    const key = `${textOf(info['groupName'])}@@${textOf(info['name'])}`;
    for (const listener of listeners.get(key) ?? []) listener(info);
  };

  return eachService(link, watch, async (service, signal) => {
    const { groupName, serviceName } = nameOf(link, service);
    const key = `${groupName}@@${serviceName}`;
    const request = { ...requestFor(link, service), clusters: '' };
    let newest = 0;
    let doubt = new AbortController();
    const take = (info: Fields): void => {
      const time = Number(info['lastRefTime'] ?? newest);
      // Either messages were reordered, or the server's clock has gone back. A new read resolves that.
      if (time < newest) doubt.abort();
      else watch.report(service, routable(link, hostsOf(info['hosts'])));
      newest = Math.max(newest, time);
    };
    const own = (listeners.get(key) ?? new Set()).add(take);
    listeners.set(key, own);

    while (!signal.aborted) {
      doubt = new AbortController();
      newest = 0;
      let waitMs = refreshMs;
      try {
        const { serviceInfo } = await connection.call('SubscribeServiceRequest', { ...request, subscribe: true });
        take(mappingOf(serviceInfo));
      } catch (error) {
        if (!(error instanceof RefusedError)) throw error;
        watch.fail(service, error);
        waitMs = link.syncIntervalMs;
      }
      await link.pause(waitMs, AbortSignal.any([signal, doubt.signal]));
    }

    own.delete(take);
    if (own.size > 0 || link.signal.aborted) return;
    listeners.delete(key);
    await connection.call('SubscribeServiceRequest', { ...request, subscribe: false });
  });
}

async function checkHealth(link: Link, watch: Watch, connection: GrpcConnection): Promise<void> {
  while (!link.signal.aborted) {
    await connection.call('HealthCheckRequest');
    watch.alive();
    await link.pause(Math.min(healthCheckMs, link.syncIntervalMs));
  }
}

function requestFor(link: Link, service: string): Fields {
  return { module: 'naming', namespace: link.spec.nacos.namespace, ...nameOf(link, service) };
}
