// Requests from commands to a gateway's debug port or admin API.

import { messageOf, rootCause } from '#proxy/common/primitives/errors.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { fetchOnce } from '#proxy/common/process/outbound.ts';
import { timeoutSignal } from '#proxy/common/process/timers.ts';

interface PortCall {
  /** The flag that gave the address, with an example. Default: `--debug`. */
  readonly flag?: readonly [name: string, example: string];
  readonly method: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: string | null;
  readonly timeoutMs: number;
  /** What to do if nothing answers. */
  readonly remedy: string;
}

/** `host` is for messages. */
export async function callPort(
  address: string,
  path: string,
  call: PortCall,
): Promise<{ host: string; response: Response }> {
  const { flag: [flag, example] = ['--debug', '127.0.0.1:9091'], method, query, body = null, timeoutMs } = call;
  const base = debugUrl(address);
  const host = base.startsWith(socketScheme) ? 'the local gateway' : URL.parse(base)?.host;
  if (host === undefined) throw new SettingsError(`${flag} ${address} is invalid; use an address such as ${example}`);
  try {
    const target = `${path}?${new URLSearchParams(query).toString()}`;
    const origin = base.startsWith(socketScheme) ? base : new URL(base).origin;
    return {
      host,
      response: await fetchFrom(origin, target, { method, body, signal: timeoutSignal(timeoutMs) }),
    };
  } catch (cause) {
    throw new Error(`${host} did not answer (${messageOf(rootCause(cause))}); ${call.remedy}`, { cause });
  }
}

export const socketScheme = 'unix:';

/** Like `fetch`, but `base` may be `unix:PATH`. */
export async function fetchFrom(
  base: string,
  path: string,
  init: { readonly method?: string; readonly body?: string | null; readonly signal: AbortSignal },
): Promise<Response> {
  if (!base.startsWith(socketScheme)) return await fetchOnce(new URL(base + path), init);
  return await fetchOnce(new URL(path, 'http://localhost'), { ...init, socketPath: base.slice(socketScheme.length) });
}

/** A port alone means loopback. In a URL, the number would be read as an IPv4 address. */
export function debugUrl(address: string): string {
  return /^(?:https?:\/\/|unix:\/)/.test(address)
    ? address.replace(/\/+$/, '')
    : `http://${address.replace(/^:?(?=\d+$)/, '127.0.0.1:')}`;
}
