// Asks the sentinels or a node of a cluster for the address of the primary, on connections of their own. The library's
// clients for Sentinel and Cluster do not fit: the first dials without the connect policy, and the second repeats
// commands and sends WAIT to any shard.

import { randomInt } from 'node:crypto';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { type Address, joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { type RedisServer, storeAddress, storeAddresses } from '#proxy/common/primitives/schema/redis.ts';
import { runLater, type Timer } from '#proxy/common/process/clock.ts';
import { logIn, openConnection, type Policy, type Redis } from './connection.ts';

export const LOOKUP_MS = 1500;
/** A server often fails together with a sentinel, and a Service or a DNS name may still lead to that sentinel. */
const MIN_QUESTIONS = 3;

export interface LookupOptions {
  readonly policy: Policy;
  /** Any of the keys that will be used. They all have the same hash tag, and so the same slot of a cluster. */
  readonly key: string;
  readonly timer?: Timer;
}

export interface Primary extends Address {
  /** The number of its replicas that a sentinel takes for running. 0 without sentinels. */
  readonly replicas: number;
}

/** An entry of CLUSTER SLOTS. An empty host means the server that was asked. */
type SlotRange = [first: number, last: number, primary: [host: string | null, port: number]];

/**
 * Asks at all addresses at once, and the first answer counts. Without `sentinel` and `cluster`, the primary is the server
 * at `address`.
 */
export async function findPrimary(server: RedisServer, options: LookupOptions): Promise<Primary> {
  const written = storeAddresses(server.address);
  if (written[0] !== undefined && server.sentinel === undefined && server.cluster !== true)
    return { ...written[0], replicas: 0 };
  const asked = written.flatMap((address) =>
    Array.from({ length: Math.ceil(MIN_QUESTIONS / written.length) }, () => address),
  );
  const first = randomInt(256);
  const answers = asked.map((address, at) =>
    ask(address, server, { ...options, policy: rotated(options.policy, first + at) }),
  );
  return Promise.any(answers).catch(({ errors }: AggregateError) => {
    // What a server has replied says more than that another one is down.
    throw errors.find((error: Error) => !('syscall' in error)) ?? errors[0];
  });
}

async function ask(
  written: Address,
  server: RedisServer,
  { policy, key, timer = runLater }: LookupOptions,
): Promise<Primary> {
  const lifetime = new AbortController();
  const cancel = timer(LOOKUP_MS, () => lifetime.abort(new Error(`no answer within ${LOOKUP_MS / 1000} s`)));
  try {
    const redis = await openConnection(written, { server, policy, lifetime });
    const [host, port] = await (server.sentinel === undefined
      ? askCluster(redis, server, key)
      : askSentinel(redis, server, server.sentinel));
    const replicas = server.sentinel === undefined ? 0 : await countReplicas(redis, server.sentinel.name);
    const announced = joinHostPort(host || written.host, port);
    const primary = storeAddress(announced);
    if (primary !== null) return { ...primary, replicas };
    throw new Error(`it announces ${JSON.stringify(announced.slice(0, 80))} as the primary, which is not an address`);
  } catch (error) {
    throw lifetime.signal.reason ?? error;
  } finally {
    cancel();
    lifetime.abort();
  }
}

async function askSentinel(
  redis: Redis,
  server: RedisServer,
  sentinel: NonNullable<RedisServer['sentinel']>,
): Promise<[host: string, port: string]> {
  // Sentinels often share the login of the servers, or need none. Otherwise the question below is refused.
  const login = sentinel.password === undefined ? logIn(redis, server).catch(() => {}) : logIn(redis, sentinel);
  const reply = await login
    .then(() => redis.call('SENTINEL', 'get-master-addr-by-name', sentinel.name))
    .catch((error: unknown) => {
      if (!/^(?:NOAUTH|WRONGPASS)/.test(messageOf(error))) throw error;
      throw new Error('the sentinels refuse the login; set `sentinel.password` to their password');
    });
  // The command returns this form, or null.
  if (reply !== null) return reply as [string, string];
  throw new Error(`the sentinels monitor no primary named ${JSON.stringify(sentinel.name)}; correct \`sentinel.name\``);
}

/**
 * Counts the replicas that a sentinel has not marked as down. That includes disconnected ones, because a sentinel briefly
 * loses its connection to the replica that it promotes.
 */
async function countReplicas(sentinel: Redis, name: string): Promise<number> {
  // The command returns a list of names and values for each replica.
  const replicas = (await sentinel.call('SENTINEL', 'replicas', name)) as string[][];
  return replicas.filter((fields) => !fields[fields.indexOf('flags') + 1]?.includes('s_down')).length;
}

async function askCluster(redis: Redis, server: RedisServer, key: string): Promise<SlotRange[2]> {
  await logIn(redis, server);
  const [slot, ranges] = await Promise.all([redis.cluster('KEYSLOT', key), redis.call('CLUSTER', 'SLOTS')]);
  // The command returns this form.
  const range = (ranges as SlotRange[]).find(([first, last]) => first <= slot && slot <= last);
  if (range === undefined) throw new Error(`no node of the cluster serves the slot ${slot}`);
  return range[2];
}

/** A name may have an address for each sentinel or node, so each question begins with another one. */
function rotated(policy: Policy, steps: number): Policy {
  return {
    checkHost: (host) => policy.checkHost(host),
    lookup: (name, options, done) =>
      policy.lookup(name, options, (error, found, family) => {
        if (!Array.isArray(found)) return done(error, found, family);
        const first = steps % found.length;
        done(error, [...found.slice(first), ...found.slice(0, first)]);
      }),
  };
}
