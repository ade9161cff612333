// A session with one ZooKeeper server. It ends with its connection: the gateway has no ephemeral nodes, so a new session
// and a full read are simpler than resuming. The server answers requests in the order in which it got them.

import type { Socket } from 'node:net';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import type { Transport } from '#operator/features/registries/discovery/transport.ts';
import { frameOf, FrameSplitter, JuteError, JuteReader, type Field } from './jute.ts';

export const operations = { create: 1, delete: 2, exists: 3, getData: 4, setData: 5, getChildren: 8, sync: 9 } as const;
const [ping, auth] = [11, 100];
/** Messages outside the numbered requests. */
const xids = { notification: -1, ping: -2, auth: -4 } as const;
const [sessionExpired, authFailed, closedWithoutAuth] = [-112, -115, -124];
const wantedTimeoutMs = 15_000;

export interface Reply {
  /** 0, or ZooKeeper's error code. */
  readonly error: number;
  readonly body: JuteReader;
}

export type SessionTransport = Pick<Transport, 'authority' | 'clock' | 'credentials' | 'failure' | 'timeoutMs'>;

export class Session {
  /** Resolves with the reason when the session has ended. */
  readonly ended: Promise<unknown>;
  /** Called with the path of each watch that fires. */
  onNotification: (path: string) => void = () => undefined;
  private readonly transport: SessionTransport;
  private readonly socket: Socket;
  private readonly end = Promise.withResolvers<unknown>();
  private readonly pending = new Map<number, PromiseWithResolvers<Reply>>();
  private xid = 0;
  private established = false;
  private failure: { readonly reason: unknown } | null = null;
  private cancelPing = (): void => undefined;
  private cancelDeadline: (() => void) | null = null;

  static async open(transport: SessionTransport, socket: Socket): Promise<Session> {
    const session = new Session(transport, socket);
    await session.send(0, frameOf(0, 0n, wantedTimeoutMs, 0n, Buffer.alloc(16), false));
    const { username, password = '' } = transport.credentials;
    if (username !== undefined) {
      await session.send(xids.auth, frameOf(xids.auth, auth, 0, 'digest', `${username}:${password}`));
    }
    return session;
  }

  private constructor(transport: SessionTransport, socket: Socket) {
    this.transport = transport;
    this.socket = socket;
    this.ended = this.end.promise;
    const splitter = new FrameSplitter();
    socket.on('data', (chunk: Buffer) => {
      try {
        for (const frame of splitter.push(chunk)) this.take(new JuteReader(frame));
      } catch (error) {
        this.fail(error);
      }
    });
    socket.on('error', (error) => this.fail(transport.failure(error)));
    socket.on('close', () => {
      const hint = this.established ? '' : '; it may have no quorum, or expect TLS';
      this.fail(new RegistryError('Unreachable', `${transport.authority} has closed the connection${hint}`));
    });
  }

  /** `read` gets the reply. If it is malformed, the session ends. */
  async request<T>(operation: number, fields: readonly Field[], read: (reply: Reply) => T): Promise<T> {
    const xid = (this.xid = (this.xid % 0x7f_ff_ff_ff) + 1);
    const reply = await this.send(xid, frameOf(xid, operation, ...fields));
    try {
      return read(reply);
    } catch (error) {
      throw error instanceof JuteError ? this.fail(error) : error;
    }
  }

  private send(xid: number, frame: Buffer): Promise<Reply> {
    const reply = Promise.withResolvers<Reply>();
    if (this.failure !== null) {
      reply.reject(this.failure.reason);
      return reply.promise;
    }
    this.pending.set(xid, reply);
    // The requests of one turn go out in one write.
    if (this.socket.writableCorked === 0) {
      this.socket.cork();
      setImmediate(() => this.socket.uncork());
    }
    this.socket.write(frame);
    if (this.cancelDeadline === null) this.renewDeadline();
    return reply.promise;
  }

  private take(body: JuteReader): void {
    if (this.failure !== null) return;
    if (!this.established) return this.establish(body);
    const [xid, , error] = [body.int(), body.long(), body.int()];
    if (error === sessionExpired) throw this.expired();
    if (error === authFailed || error === closedWithoutAuth) {
      throw new RegistryError('Unauthorized', 'ZooKeeper refuses the session; check `auth`. SASL is not supported');
    }
    if (xid === xids.notification) {
      const [, state, path] = [body.int(), body.int(), body.string()];
      if (state === sessionExpired) throw this.expired();
      this.onNotification(path);
    } else if (xid !== xids.ping) this.answer(xid, { error, body });
  }

  private establish(body: JuteReader): void {
    const [version, timeoutMs] = [body.int(), body.int()];
    if (version !== 0) throw new JuteError(`the protocol version is ${version}`);
    if (timeoutMs <= 0) throw this.expired();
    this.established = true;
    this.keepAlive(Math.max(100, Math.min(timeoutMs, wantedTimeoutMs) / 3));
    this.answer(0, { error: 0, body });
  }

  private answer(xid: number, reply: Reply): void {
    const waiting = this.pending.get(xid);
    if (waiting === undefined) throw new JuteError(`no request has the number ${xid}`);
    this.pending.delete(xid);
    this.renewDeadline();
    waiting.resolve(reply);
  }

  private keepAlive(everyMs: number): void {
    this.cancelPing = this.transport.clock.timer(everyMs, () => {
      this.socket.write(frameOf(xids.ping, ping));
      this.keepAlive(everyMs);
    });
  }

  /** While requests wait, each reply must follow the previous one within the timeout. */
  private renewDeadline(): void {
    const { authority, clock, timeoutMs } = this.transport;
    const late = (): unknown =>
      this.fail(new RegistryError('Unreachable', `${authority} has not answered within ${timeoutMs} ms`));
    this.cancelDeadline?.();
    this.cancelDeadline = this.pending.size === 0 ? null : clock.timer(timeoutMs, late);
  }

  private expired(): RegistryError {
    return new RegistryError('Unreachable', `the session with ${this.transport.authority} has expired`);
  }

  /** Ends the session, and returns the first reason for that. */
  private fail(error: unknown): unknown {
    if (this.failure !== null) return this.failure.reason;
    const foreign = `${this.transport.authority} does not answer in ZooKeeper's protocol`;
    const reason =
      error instanceof JuteError
        ? new RegistryError('BadResponse', `${foreign} (${error.message}); check \`endpoints\` and \`tls\``)
        : error;
    this.failure = { reason };
    this.cancelPing();
    this.cancelDeadline?.();
    this.socket.destroy();
    for (const waiting of this.pending.values()) waiting.reject(reason);
    this.pending.clear();
    this.end.resolve(reason);
    return reason;
  }
}
