// One connection, from its first byte to its end. It reads packets in order and is the store's `Receiver`.
//
//   new ─ CONNECT ─▶ admission ─ CONNACK ─▶ linked to a session ─▶ closed ─ the client closes, or 2 s ─▶ destroyed
//
// Whatever makes a packet wait (a hook, the store, a rate limit, unread replies, the end of the turn) pauses the stream,
// so TCP slows the client down and nothing piles up. An idle connection has no timer, parser or buffer of its own.

import type { Duplex } from 'node:stream';
import type { Revocation } from '#proxy/common/process/reauthorizer.ts';
import { startTimer } from '#proxy/common/process/timers.ts';

import { fixedLimits } from '../broker-settings.ts';
import type { CloseReason, Peer } from '../broker-types.ts';
import type { Answer, Delivery, EndReason, Receiver, Session } from '../store/store.ts';
import { code, header, Violation } from '../wire/codes.ts';
import {
  type Connect,
  decodeAcknowledgement,
  decodeConnect,
  decodeDisconnect,
  decodePublish,
  decodeSubscribe,
  decodeUnsubscribe,
  decodeVersion,
  ignoreFlags,
  type Version,
} from '../wire/decode.ts';
import { encodeConnack, encodeFarewell } from '../wire/encode.ts';
import { Inbox } from '../wire/inbox.ts';
import { admit, type Admitted, type Login, type Refused, requestedExpiry, revocationOf } from './admission.ts';
import { type BrokerContext, closeForStore, type Link } from './context.ts';
import { PacketWriter } from './packet-writer.ts';
import { Publisher } from './publisher.ts';
import { PacketRateLimiter } from './packet-rate-limiter.ts';
import { Retries } from './retries.ts';
import { subscribe, unsubscribe } from './subscriptions.ts';

/** How long a closed connection may take to read its last packet. */
const lingerMs = 2000;
const largestPacket = 0x0fff_ffff + 5;
const pingresp = 0xd000;
const tlsHandshake = 0x16;
/** A control packet costs about as much CPU as this many bytes of messages. */
const controlPacketCost = 8192;
const maxPendingReplies = 1024;
/** These reasons are normal, or are reported where they arise. */
const unreported = new Set<CloseReason>(['client', 'connectionLost', 'shutdown', 'refused', 'storeUnavailable']);

export class Connection implements Receiver {
  closed = false;
  readonly #broker: BrokerContext;
  readonly #stream: Duplex;
  readonly #peer: Peer;
  readonly #inbox = new Inbox();
  readonly #outbox: PacketWriter;
  #link: Link | undefined;
  #login: Login | undefined;
  #publisher: Publisher | undefined;
  #publishRate: PacketRateLimiter | undefined;
  #retries: Retries | undefined;
  #version: Version = 4;
  #bridge = false;
  #maxSendBytes = largestPacket;
  /** The client asked for a session that ends with the connection. */
  #transient = true;
  #ending: Parameters<Session['close']>[0] | undefined;
  /** When the current timeout began: at accept, at the last read, or at close. */
  #since = performance.now();
  /** PUBREL and PUBCOMP packets that are waiting for the store. */
  #pendingReplies = 0;
  #bufferedBytes = 0;
  #waiting = false;
  #reading = false;
  #paused = false;
  #inputEnded = false;

  constructor(broker: BrokerContext, stream: Duplex, peer: Peer) {
    this.#broker = broker;
    this.#stream = stream;
    this.#peer = peer;
    this.#outbox = new PacketWriter(stream, broker.scheduler, this);
    const onData = (chunk: Buffer): void => this.#onData(chunk);
    const onEnd = (): void => {
      // A client that closes with unread TLS session tickets resets the connection. The stream, which is paused during
      // the admission, then emits no more data, although it may hold the packets that followed CONNECT.
      if (!this.#link) {
        stream.off('data', onData);
        for (let rest: Buffer | null; (rest = stream.read());) onData(rest);
      }
      this.#inputEnded = true;
      if (this.#hasLeft) this.close('connectionLost');
      else this.read();
    };
    stream.on('data', onData);
    stream.on('end', onEnd).on('error', onEnd).on('close', onEnd);
    stream.resume();
  }

  get writable(): boolean {
    return this.#outbox.writable && this.#stream.writable;
  }

  send(delivery: Delivery): boolean {
    const { encoder, counters, scheduler, settings } = this.#broker;
    const packet = encoder.encode(delivery, this.#version === 5);
    if (packet.size > this.#maxSendBytes) return false;
    this.#outbox.publish(packet, delivery.packetId);
    counters.sent[delivery.qos]++;
    counters.sentBytes += packet.size;
    scheduler.spend(packet.size);
    if (delivery.qos !== 0 && settings.retryIntervalMs > 0 && this.#version !== 5) {
      (this.#retries ??= new Retries()).sent(delivery, performance.now());
    }
    return true;
  }

  sendRelease(packetId: number): void {
    this.#outbox.acknowledge(header.pubrel, packetId, code.success);
  }

  end(reason: EndReason): void {
    if (!this.#link) this.close('refused', code.serverUnavailable);
    else if (reason === 'unavailable') closeForStore(this);
    else if (reason === 'quotaExceeded') this.close('slowReader', code.quotaExceeded, 'Too many messages are waiting.');
    else this.close(reason, code[reason]);
  }

  onWritable(): void {
    if (this.closed) return;
    this.#link?.session.resume();
    if (this.#paused) this.read();
  }

  takeTurn(): void {
    this.#waiting = false;
    this.read();
  }

  read(): void {
    if (this.#reading || this.closed) return;
    this.#reading = true;
    try {
      const starved = this.#readPackets();
      if (this.#countBuffered() && starved)
        this.close('overloaded', code.serverBusy, 'Too many large packets are arriving.');
      if (starved && this.#inputEnded && this.#publisher?.idle !== false) this.close('connectionLost');
      else this.#setPaused(!starved && !this.closed);
    } catch (error) {
      this.#fail(error);
    } finally {
      this.#reading = false;
    }
  }

  /** Checks the timeouts. Returns false once the connection is destroyed. */
  tick(now: number): boolean {
    const { settings } = this.#broker;
    const elapsed = now - this.#since;
    if (this.closed) {
      if (elapsed > lingerMs) this.#stream.destroy();
      return !this.#stream.destroyed;
    }
    const { blockedSince } = this.#outbox;
    const keepAliveMs = (this.#link?.client.keepAliveSeconds ?? 0) * 1500;
    if (!this.#link) {
      if (elapsed > settings.connectTimeoutMs) this.close('connectTimeout');
    } else if (blockedSince !== undefined && now - blockedSince > settings.writeTimeoutMs) {
      this.close('slowReader');
      this.#stream.destroy();
    } else if (keepAliveMs > 0 && elapsed > keepAliveMs && !this.#paused) {
      this.close('keepAlive', code.keepAliveTimeout);
    } else if (settings.retryIntervalMs > 0) {
      while (this.#retries && this.writable) {
        const due = this.#retries.takeOlderThan(now - settings.retryIntervalMs);
        if (!due) break;
        this.send(due);
      }
    }
    return true;
  }

  /** With a reason code, the client is notified as far as its protocol version allows. */
  close(reason: CloseReason, reasonCode?: number, text?: string): void {
    if (this.closed) return;
    this.closed = true;
    this.#since = performance.now();
    const { counters, links, hooks, onError, onIncident } = this.#broker;
    const link = this.#link;
    counters.closed[reason]++;
    if (!unreported.has(reason)) {
      onIncident({ kind: 'close', reason, detail: text, clientId: link?.client.clientId, address: this.#peer.address });
    }
    if (reasonCode !== undefined) {
      const to = { version: this.#version, admitted: link !== undefined, maxPacketBytes: this.#maxSendBytes };
      const farewell = encodeFarewell(to, reasonCode, text);
      if (farewell) this.#outbox.reply(farewell);
    }
    if (!link || !this.#ending) this.#outbox.end();
    this.#inbox.clear();
    this.#countBuffered();
    // Unread bytes would make the kernel reset the connection, and the client might lose the last packet.
    this.#setPaused(false);
    if (!link) return;
    counters.connections--;
    if (links.get(link.client.clientId) === link) links.delete(link.client.clientId);
    // A client that sees its DISCONNECT completed may reconnect to another proxy, which must know what it acknowledged here.
    if (this.#ending) link.session.close(this.#ending, () => this.#outbox.end());
    else link.session.close({ publishWill: true });
    try {
      hooks.disconnect?.(link.client, reason);
    } catch (error) {
      onError(error);
    }
  }

  shutDown(): void {
    this.close('shutdown', this.#link ? code.shuttingDown : undefined);
  }

  destroy(): void {
    this.#stream.destroy();
  }

  /** Why the current settings no longer admit the client, or null. */
  judge(): Revocation | null {
    return this.#login && !this.closed ? revocationOf(this.#login, this.#broker) : null;
  }

  /** Many clients give up after "not authorized", so a client that only has to log in again gets "server busy". */
  revoke({ reason, ends }: Revocation): void {
    this.close('administrative', ends === 'spread' ? code.serverBusy : code.notAuthorized, reason);
  }

  /** The client has closed before its admission, and has sent nothing after CONNECT that must still be served. */
  get #hasLeft(): boolean {
    return this.#inputEnded && !this.#link && this.#inbox.unread === 0;
  }

  #onData(chunk: Buffer): void {
    if (this.closed) return;
    if (this.#link) this.#since = performance.now();
    this.#broker.counters.receivedBytes += chunk.length;
    this.#inbox.push(chunk);
    this.read();
  }

  /** Returns true if this connection holds more than the broker can afford. */
  #countBuffered(): boolean {
    const broker = this.#broker;
    const { unread } = this.#inbox;
    broker.bufferedBytes += unread - this.#bufferedBytes;
    this.#bufferedBytes = unread;
    return (
      unread > fixedLimits.alwaysBufferedBytes &&
      broker.bufferedBytes > Math.max(fixedLimits.bufferedBytes, broker.settings.maxPacketBytes)
    );
  }

  #setPaused(paused: boolean): void {
    if (paused === this.#paused) return;
    this.#paused = paused;
    if (paused) {
      this.#stream.pause();
      return;
    }
    // Time during which the broker was not reading does not count against the keep-alive.
    if (this.#link) this.#since = performance.now();
    this.#stream.resume();
  }

  /** Returns true if it needs more bytes, and false if it has to wait for something else. */
  #readPackets(): boolean {
    const inbox = this.#inbox;
    const { scheduler, settings } = this.#broker;
    while (!this.closed && !this.#waiting) {
      const link = this.#link;
      if (!link && (inbox.peek() ?? header.connect) !== header.connect) {
        const text = inbox.peek() === tlsHandshake ? 'The client expects TLS.' : 'The first packet is not CONNECT.';
        this.close('protocolError', undefined, text);
        break;
      }
      if (
        !inbox.next(link ? link.settings.maxPacketBytes : Math.min(fixedLimits.connectBytes, settings.maxPacketBytes))
      ) {
        return true;
      }
      if (this.#version === 3) ignoreFlags(inbox);
      const size = inbox.end - inbox.start;
      if (scheduler.exhausted) {
        this.#waiting = true;
        scheduler.readLater(this);
      }
      if (this.#waiting || this.#mustWait(size)) {
        inbox.putBack();
        break;
      }
      scheduler.spend(size);
      if (link) this.#handle(link, size);
      else this.#connect(size);
    }
    return false;
  }

  #mustWait(size: number): boolean {
    if ((this.#outbox.overfull && !this.#inputEnded) || this.#pendingReplies >= maxPendingReplies) return true;
    const first = this.#inbox.header;
    if (first >> 4 === header.publish >> 4) return this.#publisher?.full === true || this.#isThrottled(size);
    // These packets must not overtake the messages before them.
    const ordered = first === header.subscribe || first === header.unsubscribe || first === header.disconnect;
    return ordered && this.#publisher?.idle === false;
  }

  #isThrottled(size: number): boolean {
    const { settings, counters } = this.#broker;
    if (!settings.clientPublishLimit) return false;
    const waitMs = (this.#publishRate ??= new PacketRateLimiter()).take(
      settings.clientPublishLimit,
      size,
      performance.now(),
    );
    if (waitMs === 0) return false;
    counters.throttled++;
    this.#waiting = true;
    startTimer(() => this.takeTurn(), waitMs).unref();
    return true;
  }

  #connect(bytes: number): void {
    const version = (this.#version = decodeVersion(this.#inbox));
    const connect = decodeConnect(this.#inbox, version);
    if (this.#hasLeft) return this.close('connectionLost');
    this.#bridge = connect.bridge;
    this.#maxSendBytes = Math.min(connect.properties.maximumPacketSize ?? largestPacket, largestPacket);
    const applicant = { connect, version, peer: this.#peer, bytes, receiver: this };
    this.#waitFor(admit(this.#broker, applicant, (outcome) => this.#answerConnect(connect, outcome)));
  }

  #answerConnect(connect: Connect, outcome: Admitted | Refused): void {
    const broker = this.#broker;
    const { counters, settings } = broker;
    if (outcome.kind === 'refused') {
      const { reason, text: detail } = outcome;
      counters.refusedConnects[reason]++;
      broker.onIncident({
        kind: 'connect',
        reason,
        detail,
        clientId: connect.clientId || undefined,
        address: this.#peer.address,
      });
      this.close('refused', outcome.code, detail);
      return;
    }
    const { client, session } = outcome;
    if (this.closed) {
      // The store had already given the session to this client, so its departure counts as a lost connection.
      session.close({ publishWill: this.#inputEnded });
      return;
    }
    this.#link = { broker, client, session, settings, outbox: this.#outbox, connection: this };
    this.#login = outcome.login;
    broker.links.set(client.clientId, this.#link);
    counters.connections++;
    counters.connects++;
    this.#since = performance.now();
    const expirySeconds = requestedExpiry(connect, client.version);
    this.#transient = expirySeconds === 0;
    this.#outbox.reply(
      encodeConnack(client.version, session.present, {
        receiveMaximum: settings.receiveMaximum,
        maximumPacketSize: settings.maxPacketBytes,
        topicAliasMaximum: settings.topicAliasMaximum,
        ...(session.expirySeconds !== expirySeconds && { sessionExpiryInterval: session.expirySeconds }),
        ...(connect.clientId === '' && { assignedClientIdentifier: client.clientId }),
      }),
    );
    // The settings may have changed while the client was waiting for the store.
    const revocation = this.judge();
    if (revocation === null) session.resume();
    else this.revoke(revocation);
  }

  #handle(link: Link, size: number): void {
    const inbox = this.#inbox;
    const version = this.#version;
    if (inbox.header >> 4 === header.publish >> 4) {
      return (this.#publisher ??= new Publisher(link)).publish(decodePublish(inbox, version), size);
    }
    switch (inbox.header) {
      case header.puback:
      case header.pubrec:
      case header.pubrel:
      case header.pubcomp:
        return this.#acknowledgement(link.session);
      case header.pingreq:
        if (inbox.bodyStart !== inbox.end) throw new Violation(code.malformed, 'PINGREQ must be empty.');
        return this.#outbox.reply(pingresp);
      case header.subscribe: {
        const { packetId, subscriptions } = decodeSubscribe(inbox, version, this.#bridge);
        return this.#waitFor(subscribe(link, packetId, subscriptions));
      }
      case header.unsubscribe: {
        const { packetId, filters } = decodeUnsubscribe(inbox, version);
        return this.#waitFor(unsubscribe(link, packetId, filters));
      }
      case header.disconnect:
        return this.#disconnect();
      case header.connect:
        throw new Violation(code.protocolError, 'The client sent a second CONNECT.');
      // CONNACK, SUBACK, UNSUBACK, PINGRESP and AUTH.
      case 0x20:
      case 0x90:
      case 0xb0:
      case 0xd0:
      case header.auth:
        throw new Violation(code.protocolError, `A client must not send packet type ${inbox.header >> 4} here.`);
      default:
        throw new Violation(
          code.malformed,
          `The first byte, 0x${inbox.header.toString(16)}, has a reserved type or flags.`,
        );
    }
  }

  #acknowledgement(session: Session): void {
    const type = this.#inbox.header;
    const { packetId, failed } = decodeAcknowledgement(this.#inbox, this.#version);
    if (type === header.pubrel) {
      this.#publisher?.released(packetId);
      this.#replyWhenStored(header.pubcomp, packetId, session.release(packetId));
      return;
    }
    this.#retries?.acknowledged(packetId);
    if (type === header.pubrec && !failed) this.#replyWhenStored(header.pubrel, packetId, session.received(packetId));
    else session.acknowledge(packetId);
  }

  #replyWhenStored(type: number, packetId: number, known: Answer<boolean>): void {
    if (typeof known === 'boolean') {
      // A PUBREL is repeated if its PUBCOMP was lost. That is not an error (3.7.2.1), but with 0x92 npm's `mqtt`
      // reports the delivered message as failed, and the application would publish it twice.
      const recovering = type === header.pubcomp && this.#link?.session.present === true;
      const success = known || recovering || this.#version !== 5;
      this.#outbox.acknowledge(type, packetId, success ? code.success : code.packetIdNotFound);
      return;
    }
    this.#pendingReplies++;
    known.then(
      (settled) => {
        this.#pendingReplies--;
        this.#replyWhenStored(type, packetId, settled);
        return this.read();
      },
      () => closeForStore(this),
    );
  }

  #disconnect(): void {
    const ending = decodeDisconnect(this.#inbox, this.#version);
    if (this.#transient && (ending.expirySeconds ?? 0) > 0) {
      throw new Violation(code.protocolError, 'DISCONNECT must not set a session expiry if that of CONNECT was 0.');
    }
    this.#ending = ending;
    this.close('client');
  }

  #waitFor(work: Promise<void>): void {
    this.#waiting = true;
    this.#broker.scheduler.spend(controlPacketCost);
    work.then(
      () => this.takeTurn(),
      (error: unknown) => this.#fail(error),
    );
  }

  #fail(error: unknown): void {
    if (!(error instanceof Violation)) {
      this.#broker.onError(error);
      this.close('internalError', code.unspecified);
      return;
    }
    if (error.code === code.unsupportedVersion) this.#broker.counters.refusedConnects.unsupportedVersion++;
    let reason: CloseReason = 'protocolError';
    if (error.code === code.malformed) reason = 'malformed';
    else if (error.code === code.packetTooLarge) reason = 'packetTooLarge';
    this.close(reason, error.code, error.message);
  }
}
