// Requests from commands to a gateway's debug port or admin API.

import { messageOf, rootCause } from '#proxy/common/primitives/errors.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';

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
  const url = URL.parse(`${path}?${new URLSearchParams(query).toString()}`, debugUrl(address));
  if (url === null) throw new SettingsError(`${flag} ${address} is invalid; use an address such as ${example}`);
  try {
    return { host: url.host, response: await fetch(url, { method, body, signal: AbortSignal.timeout(timeoutMs) }) };
  } catch (cause) {
    throw new Error(`${url.host} did not answer (${messageOf(rootCause(cause))}); ${call.remedy}`, { cause });
  }
}

/** A port alone means loopback. In a URL, the number would be read as an IPv4 address. */
export function debugUrl(address: string): string {
  return /^https?:\/\//.test(address)
    ? address.replace(/\/+$/, '')
    : `http://${address.replace(/^:?(?=\d+$)/, '127.0.0.1:')}`;
}
