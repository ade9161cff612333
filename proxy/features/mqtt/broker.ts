// The MQTT broker of one MQTTProxy in one proxy: its connections, their common timer, and the wills of its clients.
// Sessions, subscriptions and retained messages belong to the store, which the caller opens and disposes.

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';

import { Reauthorizer } from '#proxy/common/process/reauthorizer.ts';
import { PasswordQueue } from './access/passwords.ts';
import type { Broker, BrokerCounters, BrokerSettings, Client, Incident, PacketHooks, Refusal } from './broker-types.ts';
import { Connection } from './connection/connection.ts';
import { ask, type BrokerContext, reportRefusal } from './connection/context.ts';
import { PacketRateLimiter } from './connection/packet-rate-limiter.ts';
import { TurnScheduler } from './connection/turn-scheduler.ts';
import type { Message, Store, StoreOptions } from './store/store.ts';
import { isTopicName } from '#proxy/common/primitives/mqtt-topics.ts';
import { code } from './wire/codes.ts';
import { PublishEncoder } from './wire/encode-publish.ts';

export interface BrokerOptions {
  readonly store: Store;
  readonly settings: BrokerSettings;
  readonly hooks: PacketHooks;
  /** A hook threw, a will could not be stored, or the broker has a bug. */
  readonly onError: (error: unknown) => void;
  /** Clients can cause any number of these. */
  readonly onIncident: (incident: Incident) => void;
}

const tickMs = 500;
const drainStepMs = 50;

export function createBroker(options: BrokerOptions): Broker {
  const context: BrokerContext = {
    ...options,
    draining: false,
    opening: 0,
    bufferedBytes: 0,
    counters: newCounters(),
    scheduler: new TurnScheduler(),
    encoder: new PublishEncoder(),
    connectRate: new PacketRateLimiter(),
    passwordQueue: new PasswordQueue(() => context.settings.passwords),
    links: new Map(),
    wills: new Map(),
  };
  const connections = new Set<Connection>();
  const reauthorizer = new Reauthorizer({
    open: connections,
    judge: (connection) => connection.judge(),
    end: (connection, revocation) => connection.revoke(revocation),
  });
  const { wills } = context;
  const timer = setInterval(() => {
    const now = performance.now();
    for (const connection of connections) {
      try {
        if (!connection.tick(now)) connections.delete(connection);
      } catch (error) {
        context.onError(error);
        connection.destroy();
      }
    }
  }, tickMs).unref();
  let disposed = false;

  return {
    counters: context.counters,
    accept(stream, peer) {
      if (disposed || stream.destroyed) return void stream.destroy();
      const connection = new Connection(context, stream, peer);
      connections.add(connection);
      return connection;
    },
    configure(settings, hooks) {
      context.settings = settings;
      context.hooks = hooks;
      reauthorizer.rightsChanged();
    },
    publishWill(message, owner) {
      const { clientId } = owner;
      const published = publishWill(context, message, owner).catch(context.onError);
      const done: Promise<unknown> = Promise.all([wills.get(clientId), published]).then(
        () => wills.get(clientId) === done && wills.delete(clientId),
      );
      wills.set(clientId, done);
    },
    clients: () => Array.from(context.links.values(), (link) => link.client),
    disconnect(clientId) {
      const link = context.links.get(clientId);
      link?.connection.close('administrative', code.administrative);
      return link !== undefined;
    },
    async drain(withinMs) {
      context.draining = true;
      const open = [...connections].filter((connection) => !connection.closed);
      const start = performance.now();
      for (const [index, connection] of open.entries()) {
        const early = start + (withinMs * index) / open.length - performance.now();
        if (early > drainStepMs && !connection.closed) await sleep(early);
        connection.shutDown();
      }
    },
    async [Symbol.asyncDispose]() {
      disposed = true;
      clearInterval(timer);
      for (const connection of connections) connection.shutDown();
      await nextTurn();
      await Promise.all(wills.values());
      for (const connection of connections) connection.destroy();
      connections.clear();
    },
  };
}

async function publishWill(
  context: BrokerContext,
  will: Message,
  owner: Parameters<StoreOptions['onWill']>[1],
): Promise<void> {
  const hook = context.hooks.publish;
  const { address = '', commonName } = owner;
  // The connection is gone and may have been at another proxy, so only the client data in the store is available.
  const client: Client = {
    clientId: owner.clientId,
    username: owner.username,
    version: 5,
    peer: {
      address,
      port: 0,
      transport: 'tcp',
      ...(commonName !== undefined && { certificate: { commonName, subject: '' } }),
    },
    keepAliveSeconds: 0,
    connectedAt: 0,
    data: undefined,
  };
  const answer = hook && ask(context, () => hook(client, will, true));
  const verdict = answer instanceof Promise ? await answer : answer;
  const refuse = (reason: Refusal): void => {
    context.counters.dropped.refused++;
    reportRefusal(context, client, { kind: 'publish', reason, topic: will.topic });
  };
  if (verdict?.kind === 'refuse') return refuse(verdict.reason);
  if (verdict?.kind === 'replace' && !isTopicName(verdict.topic)) return refuse('invalid');
  if (verdict?.kind === 'consume' || !context.settings.brokerMode) return;
  const message = verdict ? { ...will, topic: verdict.topic, payload: verdict.payload } : will;
  if ((await context.store.publish(message)) === 'quotaExceeded') refuse('quotaExceeded');
}

function newCounters(): BrokerCounters {
  return {
    connections: 0,
    connects: 0,
    received: [0, 0, 0],
    sent: [0, 0, 0],
    receivedBytes: 0,
    sentBytes: 0,
    throttled: 0,
    refusedConnects: {
      badCredentials: 0,
      notAuthorized: 0,
      banned: 0,
      quotaExceeded: 0,
      invalid: 0,
      unavailable: 0,
      unsupportedVersion: 0,
      invalidClientId: 0,
    },
    closed: {
      client: 0,
      connectionLost: 0,
      keepAlive: 0,
      connectTimeout: 0,
      malformed: 0,
      protocolError: 0,
      packetTooLarge: 0,
      slowReader: 0,
      overloaded: 0,
      takenOver: 0,
      refused: 0,
      administrative: 0,
      storeUnavailable: 0,
      internalError: 0,
      shutdown: 0,
    },
    dropped: { refused: 0 },
  };
}
