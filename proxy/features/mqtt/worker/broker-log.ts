// Logs which clients of an MQTT broker have trouble. MQTT 3 has no way to tell a client why it was disconnected, so
// this is often the only place to find out. User names are left out, because some devices send their token there.

import type { Incident } from '../broker-types.ts';
import type { FullQueue, SessionSize, StoreStats } from '../store/store.ts';
import type { Log } from '#proxy/common/process/log.ts';

const periodMs = 60_000;
/** Per reason and period. Each client appears once, so one that keeps failing does not hide the others. */
const maxClients = 10;
const maxTextLength = 256;

const messages: Readonly<Record<Incident['kind'], string>> = {
  connect: 'refused an MQTT client',
  publish: 'refused an MQTT message',
  subscribe: 'refused a change of MQTT subscriptions',
  close: 'disconnected an MQTT client',
  systemTopic:
    'an MQTT client has subscribed to $SYS, but this broker publishes no such topics; its statistics are the metrics easegress_mqtt_*',
};

const fullQueueEffects = {
  refused: 'MQTT messages are refused',
  missed: 'an absent MQTT subscriber misses messages',
} as const;
const fullQueueCauses = {
  queue: 'the queue of this session is full; end the session, or change the limits in `sessions`',
  budget: 'all sessions together have used up the share of `sessions.maxBytes` that this session may use',
} as const;

export class BrokerLog {
  private readonly log: Log;
  private readonly object: string;
  private readonly now: () => number;
  private readonly logged = new Map<string, Set<string>>();
  private hasLoggedSystemTopics = false;
  private periodStart = Number.NEGATIVE_INFINITY;

  constructor(log: Log, object: string, now: () => number) {
    this.log = log;
    this.object = object;
    this.now = now;
  }

  incident({ kind, reason, detail, clientId, address, topic }: Incident): void {
    if (kind === 'systemTopic' && this.hasLoggedSystemTopics) return;
    this.hasLoggedSystemTopics ||= kind === 'systemTopic';
    if (!this.isNew(`${kind} ${reason}`, clientId ?? address)) return;
    const texts = { clientId: clientId?.slice(0, maxTextLength), topic: topic?.slice(0, maxTextLength) };
    this.log.info({ object: this.object, ...texts, address, reason, detail }, messages[kind]);
  }

  /** The ACL does not let the client read a message that matches one of its subscriptions. */
  withheld(clientId: string, topic: string): void {
    if (!this.isNew('withheld', clientId)) return;
    const texts = { clientId: clientId.slice(0, maxTextLength), topic: topic.slice(0, maxTextLength) };
    this.log.info(
      { object: this.object, ...texts, reason: 'notAuthorized' },
      'withheld an MQTT message from a subscriber',
    );
  }

  fullQueue({ clientId, outcome, limit }: FullQueue): void {
    if (!this.isNew(`${outcome} ${limit}`, clientId)) return;
    const message = `${fullQueueEffects[outcome]} because ${fullQueueCauses[limit]}`;
    this.log.warn({ object: this.object, clientId: clientId.slice(0, maxTextLength) }, message);
  }

  shortBudget(maxBytes: number, { sessions, sessionBytes }: StoreStats, sizes: readonly SessionSize[]): void {
    const largest = sizes.map(({ clientId, bytes }) => ({ clientId: clientId.slice(0, maxTextLength), bytes }));
    this.log.warn(
      { object: this.object, maxBytes, usedBytes: sessionBytes, sessions, largest },
      'the sessions of an MQTT broker are short of memory; end the largest, lower `sessions.maxExpiry`, or raise `sessions.maxBytes`',
    );
  }

  private isNew(reason: string, client: string): boolean {
    const now = this.now();
    if (now - this.periodStart >= periodMs) {
      this.periodStart = now;
      this.logged.clear();
    }
    const clients = this.logged.get(reason) ?? new Set();
    if (clients.size >= maxClients || clients.has(client)) return false;
    this.logged.set(reason, clients.add(client));
    return true;
  }
}
