// Checks the passwords of clients against a password file of mosquitto. Hashes run on Node's thread pool, one at a time, so that a
// flood of clients neither blocks the broker nor takes the threads that resolve names and read files. The brokers of a
// proxy get equal shares of the time that is spent on hashes.

import { argon2, createHash, pbkdf2, timingSafeEqual } from 'node:crypto';
import { promisify } from 'node:util';
import type { PasswordFile, PasswordHash } from '#proxy/common/contract/mosquitto-files.ts';

/** The maximum number of clients of one broker that wait for a password check. */
export const maxWaitingChecks = 10_000;
/**
 * Once a client has waited this long, the newest clients are checked first. In the order of arrival, every client of a
 * long queue would give up shortly before its turn, and come back to the end of the queue.
 */
export const longWaitMs = 500;

/** The user's entry if the password is right. After `busy` or `fileRemoved`, a client should retry. */
type Outcome = PasswordHash | 'wrong' | 'busy' | 'fileRemoved' | 'hasLeft';

interface Credentials {
  readonly username: string;
  readonly password: Buffer;
}

interface Check extends Credentials {
  readonly connection: { readonly closed: boolean };
  readonly since: number;
  readonly resolve: (outcome: Outcome | Promise<Outcome>) => void;
}

/** The queues that have a client waiting or being checked, with the milliseconds that each has spent on hashes. */
const turns = new Map<PasswordQueue, number>();

/** The clients of one broker that wait for their check, oldest first. */
export class PasswordQueue {
  readonly #users: () => PasswordFile['users'] | undefined;
  #waiting: Check[] = [];

  /** `users` returns the current file, which may change while a client waits. */
  constructor(users: () => PasswordFile['users'] | undefined) {
    this.#users = users;
  }

  /** If `connection` closes while the check is queued, no hash is computed. */
  check(credentials: Credentials, connection: Check['connection']): Promise<Outcome> {
    if (this.#waiting.length >= maxWaitingChecks) this.#waiting = this.#waiting.filter((check) => !dropIfLeft(check));
    if (this.#waiting.length >= maxWaitingChecks) return Promise.resolve('busy');
    const { promise, resolve } = Promise.withResolvers<Outcome>();
    this.#waiting.push({ ...credentials, connection, since: performance.now(), resolve });
    if (turns.has(this)) return promise;
    const isIdle = turns.size === 0;
    turns.set(this, isIdle ? 0 : Math.min(...turns.values()));
    if (isIdle) void takeTurns();
    return promise;
  }

  /** Starts the next check. Returns undefined if no client waits. */
  startNext(): Promise<Outcome> | undefined {
    for (let oldest; (oldest = this.#waiting[0]);) {
      const isLong = !oldest.connection.closed && performance.now() - oldest.since > longWaitMs;
      const next = (isLong ? this.#waiting.pop() : this.#waiting.shift()) ?? oldest;
      if (dropIfLeft(next)) continue;
      const outcome = verify(this.#users(), next);
      next.resolve(outcome);
      return outcome;
    }
    return undefined;
  }
}

/** Runs one check at a time, always from the queue that has used the least time, until all queues are empty. */
async function takeTurns(): Promise<void> {
  while (turns.size > 0) {
    const [queue, usedMs] = [...turns].reduce((least, other) => (other[1] < least[1] ? other : least));
    const startedAt = performance.now();
    const check = queue.startNext();
    if (check === undefined) turns.delete(queue);
    else {
      // The client's admission reports a failure.
      await check.catch(() => undefined);
      turns.set(queue, usedMs + performance.now() - startedAt);
    }
  }
}

function dropIfLeft({ connection, resolve }: Check): boolean {
  if (connection.closed) resolve('hasLeft');
  return connection.closed;
}

async function verify(users: PasswordFile['users'] | undefined, { username, password }: Credentials): Promise<Outcome> {
  if (users === undefined) return 'fileRemoved';
  const entry = users.get(username);
  // An unknown user is checked against another user's hash, so that the time of a refusal does not reveal which users
  // exist.
  const compared = entry ?? users.values().next().value;
  const isRight = compared !== undefined && (await matches(password, compared));
  return isRight && entry !== undefined ? entry : 'wrong';
}

async function matches(password: Buffer, stored: PasswordHash): Promise<boolean> {
  const expected = Buffer.from(stored.hash, 'base64');
  return timingSafeEqual(await hashOf(password, stored, expected.length), expected);
}

async function hashOf(password: Buffer, stored: PasswordHash, length: number): Promise<Buffer> {
  const salt = Buffer.from(stored.salt, 'base64');
  if (stored.kind === 'sha512') return createHash('sha512').update(password).update(salt).digest();
  if (stored.kind === 'pbkdf2') return promisify(pbkdf2)(password, salt, stored.iterations, length, 'sha512');
  const { memory, passes, parallelism } = stored;
  return promisify(argon2)('argon2id', {
    message: password,
    nonce: salt,
    tagLength: length,
    memory,
    passes,
    parallelism,
  });
}
