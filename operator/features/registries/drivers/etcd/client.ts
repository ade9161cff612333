// etcd's API through its JSON gateway, which etcd 3.4 and later serve on the client port. Keys and values are base64,
// 64-bit numbers are strings, and fields with their default value are left out.

import { z } from 'zod';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import {
  jsonOf,
  maxResponseBytes,
  type Answer,
  type Transport,
} from '#operator/features/registries/discovery/transport.ts';

export interface Pair {
  readonly key: string;
  readonly value: string;
}

const pageSize = 2000;
const base64 = (data: string | Buffer): string => Buffer.from(data).toString('base64');
const bytes = z.string().transform((text) => Buffer.from(text, 'base64'));

/** The header distinguishes an empty result from the `{}` of some other server. */
const responseSchema = z.object({
  header: z.object({ revision: z.string() }),
  kvs: z.array(z.object({ key: bytes, value: bytes.optional() })).default([]),
  more: z.boolean().default(false),
});
const tokenSchema = z.object({ token: z.string().regex(/^[!-~]+$/) });
const watchLineSchema = z.object({
  result: z.object({
    created: z.boolean().default(false),
    canceled: z.boolean().default(false),
    cancel_reason: z.string().default(''),
    events: z.array(z.object({ kv: z.object({ key: bytes }) })).default([]),
  }),
});

/** The login of each transport. The token is empty if none is needed. */
const logins = new WeakMap<Transport, Promise<string>>();

/** Calls `take` for each pair whose key starts with `prefix`, as of one revision. */
export async function scan(transport: Transport, prefix: string, take: (pair: Pair) => void): Promise<void> {
  let page: object = {};
  for (let previous: Buffer = Buffer.alloc(0); ;) {
    const { header, kvs, more } = await call(transport, 'range', { ...rangeOf(prefix), limit: pageSize, ...page });
    for (const { key, value } of kvs) take({ key: key.toString(), value: value?.toString() ?? '' });
    const last = kvs.at(-1)?.key;
    if (!more) return;
    if (last === undefined || last.compare(previous) <= 0) throw notEtcd();
    previous = last;
    page = { revision: header.revision, ...page, key: base64(Buffer.concat([last, Buffer.of(0)])) };
  }
}

/** A read needs a quorum, so this fails on a member that is cut off. */
export async function probe(transport: Transport, prefix: string): Promise<void> {
  await call(transport, 'range', { key: rangeOf(prefix).key, count_only: true });
}

export async function put(transport: Transport, { key, value }: Pair): Promise<void> {
  await call(transport, 'put', { key: base64(key), value: base64(value) });
}

export async function remove(transport: Transport, key: string): Promise<void> {
  await call(transport, 'deleterange', { key: base64(key) });
}

/**
 * Yields the keys below `prefix` that change. The first list is empty and signals that the watch is active. Ends when
 * etcd cancels the watch because its history was compacted.
 */
export async function* changedKeys(transport: Transport, prefix: string): AsyncGenerator<readonly string[], void> {
  // This call reports refused credentials and servers other than etcd in the usual way, and renews the token.
  await call(transport, 'range', { ...rangeOf(prefix), limit: 1, keys_only: true });
  const headers = { ...authorization(await tokenOf(transport)), 'grpc-metadata-hasleader': 'true' };
  const response = await transport.stream({ path: '/v3/watch', headers, json: { create_request: rangeOf(prefix) } });
  const silent = new RegistryError('Unreachable', `${transport.authority} has not confirmed the watch in time`);
  const cancel = transport.clock.timer(transport.timeoutMs, () => response.destroy(silent));
  try {
    if (response.statusCode !== 200) throw new RegistryError('BadResponse', `etcd answered ${response.statusCode}`);
    for await (const line of linesOf(response.setEncoding('utf8'))) {
      const { result } = watchLineSchema.safeParse(jsonOf({ status: 200, headers: {}, text: line })).data ?? {};
      if (result === undefined) throw new RegistryError('Unreachable', 'etcd has ended the watch with an error');
      if (/PermissionDenied|Unauthenticated|auth/.test(result.cancel_reason)) throw unauthorized('refuses the watch');
      if (result.canceled) return;
      cancel();
      yield result.events.map(({ kv }) => kv.key.toString());
    }
    throw new RegistryError('Unreachable', `${transport.authority} has closed the watch`);
  } catch (error) {
    throw transport.failure(error);
  } finally {
    cancel();
  }
}

async function* linesOf(chunks: AsyncIterable<string>): AsyncGenerator<string, void> {
  let rest = '';
  for await (const chunk of chunks) {
    const [first = '', ...others] = chunk.split('\n');
    const lines = [rest + first, ...others];
    rest = lines.pop() ?? '';
    if (rest.length > maxResponseBytes) throw new RegistryError('BadResponse', 'an event is larger than 64 MiB');
    yield* lines.filter((line) => line.trim() !== '');
  }
}

async function call(transport: Transport, method: string, json: object): Promise<z.infer<typeof responseSchema>> {
  const send = async (token: Promise<string>): Promise<Answer> =>
    transport.request({ path: `/v3/kv/${method}`, headers: authorization(await token), json });
  const used = tokenOf(transport);
  let answer = await send(used);
  if (transport.credentials.username !== undefined && needsLogin(answer)) {
    if (logins.get(transport) === used) logins.delete(transport);
    answer = await send(tokenOf(transport));
  }
  if (needsLogin(answer)) throw unauthorized('requires a valid user name and password');
  if (answer.status === 400 && answer.text.includes('CommonName')) {
    throw new RegistryError('Unauthorized', 'etcd refuses a client certificate with a common name; use one without');
  }
  const { data } = responseSchema.safeParse(jsonOf(answer));
  if (data === undefined) throw notEtcd();
  return data;
}

/** A token expires when it is not used, and when users or roles change. */
function needsLogin({ status, text }: Answer): boolean {
  return status === 401 || (status === 400 && /user name is empty|revision of auth store is old/.test(text));
}

function tokenOf(transport: Transport): Promise<string> {
  const token = logins.get(transport) ?? login(transport);
  logins.set(transport, token);
  return token;
}

async function login(transport: Transport): Promise<string> {
  const { username: name, password = '' } = transport.credentials;
  if (name === undefined) return '';
  const answer = await transport.request({ path: '/v3/auth/authenticate', json: { name, password } });
  // Credentials may be rolled out before authentication is turned on.
  if (answer.status !== 200 && answer.text.includes('authentication is not enabled')) return '';
  if (answer.status === 400 && answer.text.includes('authentication failed')) {
    throw unauthorized('refuses the user name or the password');
  }
  const { data } = tokenSchema.safeParse(jsonOf(answer));
  if (data === undefined) throw notEtcd();
  return data.token;
}

/** etcd takes the bare token, without `Bearer`. */
function authorization(token: string): Record<string, string> {
  return token === '' ? {} : { authorization: token };
}

/** A prefix is empty or ends with a slash, and `0` follows the slash in ASCII. */
function rangeOf(prefix: string): { readonly key: string; readonly range_end: string } {
  return { key: base64(prefix || '\0'), range_end: base64(prefix === '' ? '\0' : `${prefix.slice(0, -1)}0`) };
}

function unauthorized(what: string): RegistryError {
  return new RegistryError('Unauthorized', `etcd ${what}; check \`auth\` and its permissions`);
}

function notEtcd(): RegistryError {
  return new RegistryError('BadResponse', 'the response is not from etcd 3.4 or later; check `endpoints` and `type`');
}
