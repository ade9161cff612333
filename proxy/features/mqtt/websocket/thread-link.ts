// Carries connections between two threads. HTTP ports are served by all data threads, but brokers run in the first one.
// Each connection has one write in flight in each direction, so a slow reader holds back its writer and nobody else.

import { Duplex } from 'node:stream';
import { BroadcastChannel } from 'node:worker_threads';
import type { Peer } from '../broker-types.ts';

type Message =
  /** The sender has just started, so connections with its predecessor are gone. */
  | { readonly type: 'reset' }
  | { readonly type: 'open'; readonly id: number; readonly broker: string; readonly peer: Peer }
  | { readonly type: 'data'; readonly id: number; readonly data: Uint8Array }
  | { readonly type: 'taken' | 'end' | 'close'; readonly id: number };

type OnOpen = (broker: string, stream: Duplex, peer: Peer) => void;

export class ThreadLink implements Disposable {
  private readonly channel: BroadcastChannel;
  private readonly streams = new Map<number, LinkedStream>();
  private readonly onOpen: OnOpen;
  private lastId = 0;
  private isClosed = false;

  /** Exactly two links have the same `name`, and only one of them forwards. */
  constructor(name: string, onOpen: OnOpen) {
    this.onOpen = onOpen;
    this.channel = new BroadcastChannel(name);
    // Only the other link posts to this channel.
    this.channel.onmessage = ({ data }) => this.receive(data as Message);
    this.channel.unref();
    this.send({ type: 'reset' });
  }

  forward(broker: string, client: Duplex, peer: Peer): void {
    const id = ++this.lastId;
    const linked = this.add(id);
    this.send({ type: 'open', id, broker, peer });
    // Not `pipeline`, which would discard the last packet of one side when the other closes.
    client.pipe(linked).pipe(client);
    client.on('close', () => linked.destroy());
    linked.on('close', () => client.destroy());
    client.on('error', () => linked.destroy());
  }

  [Symbol.dispose](): void {
    for (const stream of this.streams.values()) stream.destroy();
    this.isClosed = true;
    this.channel.close();
  }

  private add(id: number): LinkedStream {
    const stream = new LinkedStream(id, (message) => this.send(message));
    this.streams.set(id, stream);
    stream.on('close', () => {
      if (this.streams.get(id) === stream) this.streams.delete(id);
    });
    return stream;
  }

  private send(message: Message): void {
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a channel has no origin
    if (!this.isClosed) this.channel.postMessage(message);
  }

  private receive(message: Message): void {
    if (message.type === 'reset') for (const stream of this.streams.values()) stream.lose();
    else if (message.type === 'open') this.onOpen(message.broker, this.add(message.id), message.peer);
    else this.streams.get(message.id)?.receive(message);
  }
}

class LinkedStream extends Duplex {
  private readonly id: number;
  private readonly send: (message: Message) => void;
  private written: (() => void) | null = null;
  private owesTaken = false;
  private isLost = false;

  constructor(id: number, send: (message: Message) => void) {
    super();
    this.id = id;
    this.send = send;
  }

  receive(message: Message): void {
    if (message.type === 'data') {
      const { buffer, byteOffset, length } = message.data;
      this.owesTaken = true;
      if (this.push(Buffer.from(buffer, byteOffset, length))) this._read();
    } else if (message.type === 'taken') {
      const { written } = this;
      this.written = null;
      written?.();
    } else if (message.type === 'end') {
      this.push(null);
      // A paused stream only emits `end` after a read. Node's sockets make the same call.
      this.read(0);
    } else this.lose();
  }

  /** The other end is gone. */
  lose(): void {
    this.isLost = true;
    this.destroy();
  }

  override _read(): void {
    if (this.owesTaken) this.send({ type: 'taken', id: this.id });
    this.owesTaken = false;
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], done: () => void): void {
    this.written = done;
    // A Buffer may be part of a pool, all of which would be copied to the other thread.
    const data = new Uint8Array(Buffer.concat(chunks.map(({ chunk }) => chunk)));
    this.send({ type: 'data', id: this.id, data });
  }

  override _final(done: () => void): void {
    this.send({ type: 'end', id: this.id });
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (!this.isLost) this.send({ type: 'close', id: this.id });
    done(error);
  }
}
