// One running MQTTProxy: its broker, its store and its pipelines. brokers.ts loads this file when it first needs a broker.

import { type PasswordFile, readAclFile, readPasswordFile } from '#proxy/common/contract/mosquitto-files.ts';
import type { BrokerService } from '#proxy/common/contract/units/broker-unit.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import type { Outbound } from '#proxy/common/process/outbound.ts';
import { Acl } from '../access/acl.ts';
import { createBroker } from '../broker.ts';
import { defaultBrokerSettings } from '../broker-settings.ts';
import type { Broker, BrokerSettings, PacketHooks, Verdict } from '../broker-types.ts';
import { packetHooks } from '../packet-pipelines.ts';
import { MemoryStore } from '../store/memory-store.ts';
import type { DropReason, Store, StoreOptions } from '../store/store.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { reportBug } from '#proxy/common/process/contain.ts';
import { isBug } from '#proxy/common/process/stacks.ts';
import type { PipelineSlot } from '#proxy/router/pipeline-slot.ts';
import type { RequestObserver } from '#proxy/telemetry/metrics/record.ts';
import { Throttle } from '#proxy/common/primitives/throttle.ts';
import { BrokerLog } from './broker-log.ts';

export interface RunningDeps {
  readonly log: Log;
  readonly outbound: Outbound;
  readonly observer?: RequestObserver;
  /** The value of --state-dir, or empty if it is not set. */
  readonly stateDir: string;
  readonly slot: (pipeline: string) => PipelineSlot<PipelineInstance>;
}

/** A broker's settings, with its password file and ACL file parsed. */
export interface PreparedService extends BrokerService {
  readonly passwords: PasswordFile['users'] | undefined;
  readonly acl: Acl | undefined;
}

type OpenStore = (options: StoreOptions) => Store & { readonly fault?: string | undefined };

/** Minimum interval between log lines about errors, which clients may be able to repeat. */
const quietMs = 10_000;

/** Throws if the ACL file has a fault, so that the previous version of the broker keeps running. */
export function prepareService(service: BrokerService): PreparedService {
  const { passwordFile, aclFile } = service;
  const rules = aclFile === undefined ? undefined : readAclFile(aclFile);
  const [fault] = rules?.faults ?? [];
  if (fault !== undefined) throw new Error(`line ${fault.line} of \`aclFile\` ${fault.text}`);
  const passwords = passwordFile === undefined ? undefined : readPasswordFile(passwordFile).users;
  return { ...service, passwords, acl: rules && new Acl(rules) };
}

/** Loads what the service needs. The returned function takes the object's `namespace/name` and starts the broker. */
export async function starter(service: PreparedService): Promise<(object: string, deps: RunningDeps) => RunningBroker> {
  if (service.sqlite) {
    const { SqliteStore } = await import('../sqlite/sqlite-store.ts');
    return (object, deps) => {
      const { stateDir, log } = deps;
      return new RunningBroker(
        object,
        service,
        deps,
        (options) => new SqliteStore({ ...options, stateDir, object, log }),
      );
    };
  }
  if (service.redis === undefined) {
    return (object, deps) => new RunningBroker(object, service, deps, (options) => new MemoryStore(options));
  }
  const { openRedisStore } = await import('../redis/redis-store.ts');
  const { host, port, outside, ...access } = service.redis;
  const server = { ...access, address: joinHostPort(host, port) };
  return (object, deps) => {
    const outbound = outside === true ? deps.outbound.within([]) : deps.outbound;
    const open: OpenStore = (options) => openRedisStore({ ...options, server, object, outbound, log: deps.log });
    return new RunningBroker(object, service, deps, open);
  };
}

export class RunningBroker {
  readonly broker: Broker;
  readonly store: ReturnType<OpenStore>;
  /** Whether other proxies use the same store. */
  readonly shared: boolean;
  readonly storeDrops: Record<DropReason, number> = { queueFull: 0, expired: 0, tooLarge: 0, sessionEnded: 0 };
  private readonly object: string;
  private readonly deps: RunningDeps;
  private readonly redis: BrokerService['redis'];
  private readonly sqlite: BrokerService['sqlite'];
  /** The ACL also applies while the broker is suspended. */
  private acl: Acl | undefined;
  private readonly logThrottle = new Throttle(quietMs);

  constructor(object: string, service: PreparedService, deps: RunningDeps, openStore: OpenStore) {
    this.object = `MQTTProxy ${object}`;
    this.deps = deps;
    this.redis = service.redis;
    this.sqlite = service.sqlite;
    this.shared = service.redis !== undefined;
    this.acl = service.acl;
    const log = new BrokerLog(deps.log, this.object, () => performance.now());
    this.store = openStore({
      limits: service.limits,
      onWill: (message, client) => this.broker.publishWill(message, client),
      onDrop: (reason, count) => void (this.storeDrops[reason] += count),
      onFullQueue: (clientId, outcome) => log.fullQueue(clientId, outcome),
      mayRead: (client, topic) => {
        if (this.acl === undefined || this.acl.allows(client, 'read', topic)) return true;
        log.withheld(client.clientId, topic);
        return false;
      },
    });
    this.broker = createBroker({
      store: this.store,
      settings: settingsOf(service),
      hooks: this.hooksOf(service),
      onError: (error) => this.failed(error),
      onIncident: (incident) => log.incident(incident),
    });
  }

  /** Applies an edit without closing a connection. Returns false if it needs another store, and so a new broker. */
  update(service: PreparedService): boolean {
    if (!sameValue(service.redis, this.redis) || service.sqlite !== this.sqlite) return false;
    this.acl = service.acl;
    this.store.setLimits(service.limits);
    this.broker.configure(settingsOf(service), this.hooksOf(service));
    return true;
  }

  /** Serves no client until the next update. Wills are refused too, because no pipeline could check them. */
  suspend(): void {
    this.broker.configure(defaultBrokerSettings, {
      connect: unavailable,
      publish: unavailable,
      subscribe: unavailable,
    });
    for (const { clientId } of Array.from(this.broker.clients())) this.broker.disconnect(clientId);
  }

  /** Never rejects. */
  async stop(): Promise<void> {
    for (const part of [this.broker, this.store]) {
      try {
        await part[Symbol.asyncDispose]();
      } catch (error) {
        this.failed(error);
      }
    }
  }

  private hooksOf({ pipelines, acl }: PreparedService): PacketHooks {
    const { object, deps } = this;
    const slots = Object.fromEntries(Object.entries(pipelines).map(([type, unit]) => [type, deps.slot(unit)]));
    const hooks = packetHooks(slots, (fields, message) => deps.log.warn({ object, ...fields }, message), deps.observer);
    return acl?.guard(hooks) ?? hooks;
  }

  private failed(err: unknown): void {
    if (isBug(err)) return reportBug({ work: 'connection', object: this.object }, err);
    const now = performance.now();
    if (!this.logThrottle.allows(now)) return;
    this.deps.log.warn({ object: this.object, err }, 'an operation of the MQTT broker failed');
  }
}

function settingsOf(service: PreparedService): BrokerSettings {
  const { anonymous, brokerMode, maxConnections, maxPacketBytes, retryIntervalMs } = service;
  const { connectionLimit, clientPublishLimit, usernameClaim, protectsSessions = false } = service;
  const limits = { maxConnections, maxPacketBytes, connectionLimit, clientPublishLimit };
  return {
    ...defaultBrokerSettings,
    anonymous,
    usernameClaim,
    usernameFromCertificate: service.usernameFromCertificate === true,
    passwords: service.passwords,
    protectsSessions,
    closesOnForbidden: service.closesOnForbidden === true,
    brokerMode,
    retryIntervalMs,
    ...limits,
  };
}

function unavailable(): Verdict {
  return { kind: 'refuse', reason: 'unavailable' };
}
