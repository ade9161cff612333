// A data thread's connection to the Redis of one sale. Each call runs script.ts once. A failed call closes the
// connection, and the next call opens a new one.

import { hash, randomBytes } from 'node:crypto';
import type { Timer } from '#proxy/common/process/clock.ts';
import { createClient, failureOf, type Policy, type Redis, type RedisServer } from '#proxy/toolkit/redis/client.ts';
import { roomLimits } from './limits.ts';
import { keyNames, script } from './script.ts';

export interface Rules {
  /** Milliseconds since 1970. */
  readonly opensAt: number | undefined;
  readonly places: number | undefined;
  readonly perMinute: number | undefined;
  readonly sessionMs: number;
}

/** The state of a sale at the end of a call. */
export interface SaleStatus {
  /** Random, and new whenever Redis has had no data of the sale. */
  readonly epoch: string;
  /** The key that signs cookies. */
  readonly secret: string;
  readonly opensInMs: number;
  /** The last ticket that was issued, and the last one that was called. */
  readonly tail: number;
  readonly turn: number;
  /** Places that are taken. */
  readonly claimed: number;
  readonly waiting: number;
  /** Customers with a session. */
  readonly admitted: number;
}

export interface StoreCall {
  readonly rules: Rules;
  /** The status of the previous call, from which lost data is noticed and restored. */
  readonly memory: SaleStatus | null;
  /** Customers to look up. They join the queue or claim their turn if they can. */
  readonly visits: readonly string[];
  /** Admitted customers who have sent a request. */
  readonly renewals: readonly string[];
}

export interface StoreReply {
  readonly status: SaleStatus;
  /** Redis knew less than `memory`. */
  readonly isLost: boolean;
  /** One for each visit. */
  readonly outcomes: readonly number[];
  /** Sessions that any proxy has begun or renewed since the previous call. */
  readonly sessions: readonly (readonly [customer: string, ageMs: number])[];
}

type ScriptReply = [string, string, ...Counts, visits: number[], sessions: string[]];
type Counts = [number, number, number, number, number, number, number, number];

const scriptDigest = hash('sha1', script);

export class SaleStore {
  readonly server: RedisServer;
  private readonly policy: Policy;
  private readonly timer: Timer;
  private readonly keys: readonly string[];
  private client: Redis | null = null;
  /** Why the connection has ended. The library rejects its commands without that cause. */
  private cause: unknown = null;
  /** The score of the last session that a reply has listed. */
  private cursor = 0;

  constructor(sale: string, server: RedisServer, { policy, timer }: { policy: Policy; timer: Timer }) {
    this.server = server;
    this.policy = policy;
    this.timer = timer;
    this.keys = keyNames.map((name) => `easegress:sale:{${sale}}:${name}`);
  }

  /** One call at a time. Rejects with an error that may be logged. */
  async call({ rules, memory, visits, renewals }: StoreCall): Promise<StoreReply> {
    const request = JSON.stringify({
      ...rules,
      epoch: randomBytes(9).toString('base64url'),
      secret: memory?.secret ?? randomBytes(32).toString('base64url'),
      memory: memory === null ? undefined : { epoch: memory.epoch, claimed: memory.claimed, tail: memory.tail },
      cursor: this.cursor,
      visits: visits.map((customer) => [customer, Math.random()]),
      renewals,
    });
    const late = Promise.withResolvers<never>();
    const cancel = this.timer(roomLimits.replyMs, () =>
      late.reject(new Error(`no answer within ${roomLimits.replyMs / 1000} s`)),
    );
    try {
      // The script returns this form.
      return this.read((await Promise.race([this.run(request), late.promise])) as ScriptReply);
    } catch (error) {
      const failure = failureOf(this.server, this.cause ?? error);
      this.close();
      throw failure;
    } finally {
      cancel();
    }
  }

  close(): void {
    this.client?.disconnect();
    this.client = null;
  }

  private async run(request: string): Promise<unknown> {
    const client = this.client?.status === 'ready' ? this.client : await this.connect();
    const args = [this.keys.length, ...this.keys, request] as const;
    return client.evalsha(scriptDigest, ...args).catch((error: unknown) => {
      if (String(error).includes('NOSCRIPT')) return client.eval(script, ...args);
      throw error;
    });
  }

  private async connect(): Promise<Redis> {
    this.close();
    this.cause = null;
    const client = (this.client = createClient(this.server, this.policy));
    client.on('error', (error: unknown) => {
      if (client === this.client) this.cause = error;
    });
    await client.connect();
    return client;
  }

  private read(reply: ScriptReply): StoreReply {
    const [epoch, secret, isLost, nowUs, opensInMs, tail, turn, claimed, waiting, admitted, outcomes, scored] = reply;
    const sessions: [string, number][] = [];
    if (isLost === 1) this.cursor = 0;
    for (let at = 0; at < scored.length; at += 2) {
      this.cursor = Number(scored[at + 1]);
      sessions.push([String(scored[at]), Math.max(0, nowUs - this.cursor) / 1000]);
    }
    const status = { epoch, secret, opensInMs, tail, turn, claimed, waiting, admitted };
    return { status, isLost: isLost === 1, outcomes, sessions };
  }
}
