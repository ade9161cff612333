// Watches Nacos by subscriptions over gRPC. Firewalls and load balancers often pass only the HTTP port, so the driver
// polls over HTTP for as long as the gRPC port does not answer.

import { type Driver, eachService, type Instance, type Watch } from '#operator/features/registries/discovery/driver.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import type { Transport } from '#operator/features/registries/discovery/transport.ts';
import { type Fields, inBatches, scalarText } from '#operator/features/registries/discovery/metadata.ts';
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

const connections = new WeakMap<Transport, GrpcConnection>();

export const nacos: Driver = {
  async watch(transport, watch) {
    const connection = await pollUntilConnected(transport, watch);
    if (connection === null) return;
    connections.set(transport, connection);
    await Promise.race([
      connection.ended,
      subscribe(transport, watch, connection),
      checkHealth(transport, watch, connection),
    ]);
  },
  read,
  announcer,
};

async function read(transport: Transport, service: string): Promise<Instance[]> {
  const connection = connections.get(transport);
  if (connection === undefined) return routable(transport, await httpApi(transport).hosts(service));
  const { serviceInfo } = await connection.call('ServiceQueryRequest', requestFor(transport, service));
  return routable(transport, hostsOf(mappingOf(serviceInfo)['hosts']));
}

/** Returns null if the transport closes first. */
async function pollUntilConnected(transport: Transport, watch: Watch): Promise<GrpcConnection | null> {
  const connected = new AbortController();
  const failed = new AbortController();
  const signal = AbortSignal.any([transport.signal, connected.signal]);
  const connect = async (): Promise<GrpcConnection | null> => {
    while (!transport.signal.aborted) {
      // A server-wide problem also fails the poll, which reports it.
      const connection = await GrpcConnection.open(transport).catch(() => null);
      (connection === null ? failed : connected).abort();
      if (connection !== null) return connection;
      await transport.pause(grpcRetryMs);
    }
    return null;
  };
  const connecting = connect();
  await transport.pause(headStartMs, AbortSignal.any([signal, failed.signal]));
  await poll(transport, watch, () => readAll(transport, watch), signal);
  return connecting;
}

async function readAll(transport: Transport, watch: Watch): Promise<void> {
  const failures = await inBatches(watch.services, async (service) => {
    try {
      watch.report(service, await read(transport, service));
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

function subscribe(transport: Transport, watch: Watch, connection: GrpcConnection): Promise<void> {
  // A service may have two spellings: with its group and without.
  const listeners = new Map<string, Set<(info: Fields) => void>>();
  connection.onPush = (info) => {
    const key = `${scalarText(info['groupName'])}@@${scalarText(info['name'])}`;
    for (const listener of listeners.get(key) ?? []) listener(info);
  };

  return eachService(transport, watch, async (service, signal) => {
    const { groupName, serviceName } = nameOf(transport, service);
    const key = `${groupName}@@${serviceName}`;
    const request = { ...requestFor(transport, service), clusters: '' };
    let newest = 0;
    let doubt = new AbortController();
    const take = (info: Fields): void => {
      const time = Number(info['lastRefTime'] ?? newest);
      // Either messages were reordered, or the server's clock has gone back. A new read resolves that.
      if (time < newest) doubt.abort();
      else watch.report(service, routable(transport, hostsOf(info['hosts'])));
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
        waitMs = transport.syncIntervalMs;
      }
      await transport.pause(waitMs, AbortSignal.any([signal, doubt.signal]));
    }

    own.delete(take);
    if (own.size > 0 || transport.signal.aborted) return;
    listeners.delete(key);
    await connection.call('SubscribeServiceRequest', { ...request, subscribe: false });
  });
}

async function checkHealth(transport: Transport, watch: Watch, connection: GrpcConnection): Promise<void> {
  while (!transport.signal.aborted) {
    await connection.call('HealthCheckRequest');
    watch.alive();
    await transport.pause(Math.min(healthCheckMs, transport.syncIntervalMs));
  }
}

function requestFor(transport: Transport, service: string): Fields {
  return { module: 'naming', namespace: transport.spec.nacos.namespace, ...nameOf(transport, service) };
}
