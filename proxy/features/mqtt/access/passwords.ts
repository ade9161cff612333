// Checks the passwords of clients against a password file of mosquitto. Hashes run on Node's thread pool, one at a time, so that a
// flood of clients neither blocks the broker nor takes the threads that resolve names and read files.

import { argon2, createHash, pbkdf2, timingSafeEqual } from 'node:crypto';
import { promisify } from 'node:util';
import type { PasswordFile, PasswordHash } from '#proxy/common/contract/mosquitto-files.ts';

/** The maximum number of clients that wait for a password check, over all brokers of a proxy. */
export const maxWaitingChecks = 10_000;

let waiting = 0;
let turn: Promise<unknown> = Promise.resolve();

/**
 * Resolves to the user's entry if the password is right. If `connection` closes while the check is queued, no hash is
 * computed.
 */
export async function checkPassword(
  users: PasswordFile['users'],
  { username, password }: { readonly username: string; readonly password: Buffer | undefined },
  connection: { readonly closed: boolean },
): Promise<PasswordHash | 'wrong' | 'busy'> {
  const entry = users.get(username);
  // An unknown user is checked against another user's hash, so that the time of a refusal does not reveal which users
  // exist.
  const compared = entry ?? users.values().next().value;
  if (compared === undefined || password === undefined) return 'wrong';
  if (waiting >= maxWaitingChecks) return 'busy';
  waiting++;
  const check = turn
    .then(async () => !connection.closed && (await matches(password, compared)))
    .finally(() => waiting--);
  turn = check.catch(() => undefined);
  const isRight = await check;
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
