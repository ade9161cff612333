// The messages that one client publishes. Each takes three steps:
//
//   hook (many at once) ─▶ store (called in order) ─▶ acknowledgement (sent in order)
//
// A message is therefore only acknowledged after the pipeline and the store have accepted it. As long as both respond
// synchronously, no promise is created.

import type { Verdict } from '../broker-types.ts';
import type { Answer, PublishResult } from '../store/store.ts';
import { isTopicName } from '#proxy/common/primitives/mqtt-topics.ts';
import { code, header, Violation } from '../wire/codes.ts';
import type { Publish } from '../wire/decode.ts';
import { ask, closeForStore, type Link, refusalCodes, reportRefusal, toMessage } from './context.ts';

const maxPendingBytes = 1024 * 1024;

const resultCodes: Readonly<Record<PublishResult, number>> = {
  accepted: code.success,
  noSubscribers: code.noMatchingSubscribers,
  quotaExceeded: code.quotaExceeded,
};

interface Pending {
  readonly packet: Publish;
  readonly bytes: number;
  verdict: Verdict | 'awaited';
  /** The reason code, once the store has responded. */
  outcome: number | undefined;
}

const consumed: Verdict = { kind: 'consume' };

export class Publisher {
  readonly #link: Link;
  /** In the order of arrival. The first `#routed` of them were given to the store. */
  readonly #pending: Pending[] = [];
  #routed = 0;
  #pendingBytes = 0;
  /** A refusal will end the connection, so nothing after it may reach a subscriber. */
  #halted = false;
  #aliases: Map<number, string> | undefined;
  /** QoS 2 packet identifiers, kept until PUBREC, or until PUBCOMP for the Receive Maximum of MQTT 5. */
  #unfinished: Set<number> | undefined;

  /** The will of the client's previous connection. Its "offline" must not follow the "online" of this one. */
  #will: Promise<unknown> | undefined;

  constructor(link: Link) {
    this.#link = link;
    this.#will = link.broker.wills.get(link.client.clientId);
  }

  get idle(): boolean {
    return this.#pending.length === 0;
  }

  /** No further PUBLISH may be read for now. */
  get full(): boolean {
    return (
      this.#halted ||
      this.#pending.length >= this.#link.settings.receiveMaximum ||
      this.#pendingBytes >= maxPendingBytes
    );
  }

  publish(packet: Publish, bytes: number): void {
    const { broker, client, session } = this.#link;
    if (packet.properties?.topicAlias !== undefined) this.#resolveAlias(packet, packet.properties.topicAlias);
    const repeated = packet.qos === 2 && session.awaitsRelease(packet.packetId);
    if (packet.qos === 2 && !this.#begin(packet.packetId) && !repeated) return;
    broker.counters.received[packet.qos]++;
    const hook = broker.hooks.publish;
    let verdict: Answer<Verdict> = repeated ? consumed : undefined;
    if (hook && !repeated) verdict = ask(broker, () => hook(client, packet, false));
    if (this.#will) {
      verdict = Promise.all([verdict, this.#will]).then(([settled]) => settled);
      this.#will = undefined;
    }

    if (verdict instanceof Promise) {
      const pending = this.#enqueue(packet, bytes, 'awaited');
      void verdict.then((settled) => {
        pending.verdict = settled;
        return this.#advance();
      });
    } else if (this.#routed < this.#pending.length) {
      this.#enqueue(packet, bytes, verdict);
    } else {
      const outcome = this.#route(packet, verdict);
      if (typeof outcome === 'number' && this.idle) this.#answer(packet, verdict, outcome);
      else this.#await(this.#enqueue(packet, bytes, verdict), outcome);
    }
  }

  /** The client sent PUBREL. */
  released(packetId: number): void {
    this.#unfinished?.delete(packetId);
  }

  /** Returns false if the identifier is in use. The reply to its first packet then covers the duplicate too. */
  #begin(packetId: number): boolean {
    const { client, settings } = this.#link;
    const unfinished = (this.#unfinished ??= new Set());
    if (unfinished.has(packetId)) return false;
    if (client.version === 5 && unfinished.size >= settings.receiveMaximum) {
      throw new Violation(code.receiveMaximumExceeded, `More than ${settings.receiveMaximum} messages are unfinished.`);
    }
    unfinished.add(packetId);
    return true;
  }

  #resolveAlias(packet: Publish, alias: number): void {
    const { topicAliasMaximum } = this.#link.settings;
    if (alias === 0 || alias > topicAliasMaximum) {
      throw new Violation(code.invalidTopicAlias, `Topic alias ${alias} is not between 1 and ${topicAliasMaximum}.`);
    }
    const topic = packet.topic || this.#aliases?.get(alias);
    if (topic === undefined) throw new Violation(code.protocolError, `Topic alias ${alias} is not defined.`);
    (this.#aliases ??= new Map()).set(alias, topic);
    packet.topic = topic;
  }

  #enqueue(packet: Publish, bytes: number, verdict: Pending['verdict']): Pending {
    const pending: Pending = { packet, bytes, verdict, outcome: undefined };
    this.#pending.push(pending);
    this.#pendingBytes += bytes;
    return pending;
  }

  #await(pending: Pending, outcome: Answer<number>): void {
    this.#routed++;
    if (typeof outcome === 'number') {
      pending.outcome = outcome;
      return;
    }
    outcome.then(
      (settled) => {
        pending.outcome = settled;
        return this.#advance();
      },
      () => closeForStore(this.#link.connection),
    );
  }

  #advance(): void {
    const { connection, broker } = this.#link;
    try {
      while (!connection.closed && !this.#halted) {
        const next = this.#pending[this.#routed];
        if (!next || next.verdict === 'awaited') break;
        this.#await(next, this.#route(next.packet, next.verdict));
      }
      while (!connection.closed) {
        const first = this.#pending[0];
        if (first?.outcome === undefined || first.verdict === 'awaited') break;
        this.#pending.shift();
        this.#routed--;
        this.#pendingBytes -= first.bytes;
        this.#answer(first.packet, first.verdict, first.outcome);
      }
    } catch (error) {
      broker.onError(error);
      connection.close('internalError', code.unspecified);
    }
    connection.read();
  }

  #route(packet: Publish, verdict: Verdict): Answer<number> {
    const { broker, session } = this.#link;
    const exactlyOnce = packet.qos === 2;
    if (verdict?.kind === 'refuse') {
      this.#halted = this.#endsConnection(packet, verdict);
      return refusalCodes[verdict.reason];
    }
    if (verdict?.kind === 'consume' || !broker.settings.brokerMode) {
      if (!exactlyOnce) return code.success;
      const held = session.hold(packet.packetId);
      return held instanceof Promise ? held.then(heldCode) : heldCode(held);
    }
    if (verdict && !isTopicName(verdict.topic)) return code.invalidTopic;
    const message = toMessage(verdict ? { ...packet, topic: verdict.topic, payload: verdict.payload } : packet);
    const result = session.publish(message, exactlyOnce ? packet.packetId : undefined);
    if (result instanceof Promise) return result.then((settled) => resultCodes[settled]);
    return resultCodes[result];
  }

  #answer(packet: Publish, verdict: Verdict, outcome: number): void {
    const { broker, client, outbox, connection } = this.#link;
    const { qos, packetId } = packet;
    const version5 = client.version === 5;
    const refused = outcome >= code.unspecified;
    if (refused) {
      broker.counters.dropped.refused++;
      const ofStore = outcome === code.quotaExceeded ? 'quotaExceeded' : 'invalid';
      const reason = verdict?.kind === 'refuse' ? verdict.reason : ofStore;
      reportRefusal(broker, client, { kind: 'publish', reason, topic: packet.topic });
    }
    if (qos === 2 && (refused || !version5)) this.#unfinished?.delete(packetId);
    const closes = refused && this.#endsConnection(packet, verdict);
    if (qos !== 0 && (version5 || !closes)) {
      // A pipeline may have passed the message on, so "no matching subscribers" would mislead.
      const plain = !version5 || (!refused && broker.hooks.publish !== undefined);
      outbox.acknowledge(qos === 1 ? header.puback : header.pubrec, packetId, plain ? code.success : outcome);
    }
    if (closes) connection.close('refused', outcome);
  }

  /**
   * MQTT 3 has no negative acknowledgement. After a close, its client resends the message before all others. That saves
   * the message if the refusal is temporary, but a forbidden message would block the client forever (3.3.5 of MQTT
   * 3.1.1).
   */
  #endsConnection(packet: Publish, verdict: Verdict): boolean {
    const { broker, client } = this.#link;
    const refusal = verdict?.kind === 'refuse' ? verdict : undefined;
    if (refusal?.disconnect === true) return true;
    if (packet.qos === 0 || client.version === 5) return false;
    return refusal?.reason !== 'notAuthorized' || broker.settings.closesOnForbidden;
  }
}

function heldCode(held: boolean): number {
  return held ? code.success : code.quotaExceeded;
}
