// A raw socket client. It sends exact bytes and exposes the exact bytes that come back.

import { connect, type Socket } from 'node:net';

export class RawClient implements AsyncDisposable {
  /** Everything received, one character per byte. */
  received = '';
  /** The peer has sent FIN. */
  ended = false;
  closed = false;
  /** The socket's error code, or an empty string. It is ECONNRESET if the peer reset the connection. */
  error = '';
  readonly socket: Socket;
  private watchers: (() => void)[] = [];

  constructor(port: number, localAddress = '127.0.0.1', host = '127.0.0.1') {
    // Connects to another host, from any address.
    const from = host === '127.0.0.1' ? { localAddress } : {};
    this.socket = connect({ port, host, ...from, allowHalfOpen: true, noDelay: true });
    this.socket.on('data', (data: Buffer) => {
      this.received += data.toString('latin1');
      this.changed();
    });
    this.socket.on('connect', () => this.changed());
    this.socket.on('end', () => {
      this.ended = true;
      this.changed();
    });
    this.socket.on('error', (error: NodeJS.ErrnoException) => {
      this.error = error.code ?? error.message;
      this.changed();
    });
    this.socket.on('close', () => {
      this.closed = true;
      this.changed();
    });
  }

  send(text: string | Buffer): this {
    this.socket.write(typeof text === 'string' ? Buffer.from(text, 'latin1') : text);
    return this;
  }

  /** Sends FIN but keeps reading. */
  end(): this {
    this.socket.end();
    return this;
  }

  reset(): void {
    this.socket.resetAndDestroy();
  }

  /** Resolves when `condition` holds. It is checked whenever data arrives or the connection ends. */
  async until(condition: (client: RawClient) => boolean): Promise<this> {
    while (!condition(this)) {
      if (this.closed) throw new Error(`connection closed (${this.error}) after ${JSON.stringify(this.received)}`);
      await new Promise<void>((resolve) => this.watchers.push(resolve));
    }
    return this;
  }

  async untilReceived(text: string): Promise<this> {
    return this.until(() => this.received.includes(text));
  }

  /** Returns everything received until the peer closes or resets the connection. */
  async untilEnd(): Promise<string> {
    await this.until(() => this.ended || this.closed);
    return this.received;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.socket.destroy();
    while (!this.closed) await new Promise<void>((resolve) => this.watchers.push(resolve));
  }

  private changed(): void {
    for (const watcher of this.watchers.splice(0)) watcher();
  }
}
