// The MQTT brokers of a data thread. Only the first thread runs them; the others pass their WebSocket clients on to it.
// All code for MQTT is loaded with the first broker unit.
//
//   MQTT port ────────────────────────────────────────▶ broker (thread 0)
//   HTTP route ─▶ WebSocket endpoint ─▶ thread link ─┘

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { BrokerService } from '#proxy/common/contract/units/broker-unit.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { addressOf, portOf } from '#proxy/protocols/http/server-context.ts';
import type { RawClient, RawService } from '#proxy/listeners/raw-connection.ts';
import { keyOfUnit, kindOfUnit } from '#proxy/common/contract/units/names.ts';
import type { Peer } from '../broker-types.ts';
import type { ThreadLink } from '../websocket/thread-link.ts';
import type { RunningBroker } from './running-broker.ts';
import type { Staged } from '#proxy/runtime/worker/staged.ts';
import type { ThreadContext } from '#proxy/runtime/worker/thread-feature.ts';
import { sleep } from '#proxy/common/process/timers.ts';

/** At shutdown, clients are disconnected over this time at most, so that they do not all reconnect at once. */
const maxDisconnectMs = 5000;

export class Brokers {
  /** By `namespace/name` of the MQTTProxy. Empty in all threads but the first. */
  readonly running = new Map<string, RunningBroker>();
  private readonly deps: ThreadContext;
  private readonly stopping = new Set<Promise<void>>();
  private links: readonly ThreadLink[] | null = null;
  private isDraining = false;

  constructor(deps: ThreadContext) {
    this.deps = deps;
  }

  async prepare({ name, content: { service } }: Unit<'broker'>): Promise<Staged> {
    const { index, pipelines } = this.deps;
    const key = keyOfUnit(name);
    const { webSocketEndpoint } = await import('../websocket/endpoint.ts');
    await this.link();
    const next = index === 0 && service !== null ? await prepareBroker(service, this.running.get(key)) : null;
    return {
      commit: () => {
        const former = this.running.get(key);
        if (service === null) {
          former?.suspend();
          return pipelines.remove(name);
        }
        const endpoint = webSocketEndpoint(name, `mqtt:${key}`, (stream, peer) => this.accept(key, stream, peer));
        pipelines.staged(name, endpoint).commit();
        if (next === null || former?.update(next.service) === true) return;
        this.stop(key);
        this.running.set(key, next.start(key, { ...this.deps, slot: (unit) => pipelines.slots.slot(unit) }));
      },
      discard: () => undefined,
    };
  }

  /** Accepts the name of any unit. */
  remove(name: string): void {
    if (kindOfUnit(name) === 'broker') this.stop(keyOfUnit(name));
  }

  serviceOf(name: string): RawService {
    const key = keyOfUnit(name);
    return {
      alpn: ['mqtt'],
      accept: (socket) => this.accept(key, socket, mqttPeerOf(socket)),
      release: (socket) => {
        // At shutdown, the broker tells its clients why they are disconnected.
        if (!this.isDraining) socket.destroy();
      },
    };
  }

  /** Serves for `graceMs`, and then disconnects all clients well before `deadlineMs`. */
  async drain(graceMs: number, deadlineMs: number): Promise<void> {
    this.isDraining = true;
    if (this.links === null) return;
    await sleep(graceMs);
    const withinMs = Math.min(maxDisconnectMs, deadlineMs / 4);
    await Promise.all([...this.running.values()].map(({ broker }) => broker.drain(withinMs)));
  }

  /** Call after the ports have closed. */
  async close(): Promise<void> {
    for (const key of this.running.keys()) this.stop(key);
    await Promise.all(this.stopping);
    for (const link of this.links ?? []) link[Symbol.dispose]();
  }

  private accept(key: string, stream: Duplex, peer: Peer): RawClient | undefined {
    const running = this.running.get(key);
    if (running !== undefined) return running.broker.accept(stream, peer);
    const link = this.deps.index === 0 ? undefined : this.links?.[0];
    if (link === undefined) stream.destroy();
    else link.forward(key, stream, peer);
    return undefined;
  }

  /** The first thread has a link to every other thread. */
  private async link(): Promise<void> {
    const { ThreadLink: Link } = await import('../websocket/thread-link.ts');
    const { index, group = { id: '', count: 1 } } = this.deps;
    const others = index === 0 ? Array.from({ length: group.count - 1 }, (_, at) => at + 1) : [index];
    this.links ??= others.map(
      (other) => new Link(`mqtt/${group.id}/${other}`, (key, stream, peer) => this.accept(key, stream, peer)),
    );
  }

  private stop(key: string): void {
    const running = this.running.get(key);
    if (running === undefined) return;
    this.running.delete(key);
    const stopped: Promise<void> = running.stop().finally(() => this.stopping.delete(stopped));
    this.stopping.add(stopped);
  }
}

/** Throws if the ACL file has a fault. The former version then keeps running, without the logins that were withdrawn. */
async function prepareBroker(configured: BrokerService, former: RunningBroker | undefined) {
  const { prepareService, loadBrokerFactory } = await import('./running-broker.ts');
  const service = prepareService(configured);
  if (service.aclFault !== undefined) {
    former?.withdrawLogins(service);
    throw new Error(`line ${service.aclFault.line} of \`aclFile\` ${service.aclFault.text}`);
  }
  return { service, start: await loadBrokerFactory(service) };
}

function mqttPeerOf(socket: Socket): Peer {
  const ends = { address: addressOf(socket), port: portOf(socket) };
  if (!(socket instanceof TLSSocket)) return { ...ends, transport: 'tcp' };
  // Node may report a resumed session as authorized, although it has no certificate.
  const presented = socket.authorized ? socket.getPeerX509Certificate() : undefined;
  if (presented === undefined) return { ...ends, transport: 'tls' };
  // An empty subject is undefined, and a repeated attribute is a list, although Node's types say neither.
  const subject = (presented.subject as string | undefined)?.replaceAll('\n', ',') ?? '';
  const names = (presented.toLegacyObject().subject as { CN?: string | string[] } | undefined)?.CN;
  const commonName = typeof names === 'string' ? names : (names?.at(-1) ?? '');
  return { ...ends, transport: 'tls', certificate: { commonName, subject } };
}
