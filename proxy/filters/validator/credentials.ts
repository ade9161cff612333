import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

/** The text after `scheme` in Authorization. Null if absent or repeated, as the server might read the other. */
export function credentialsOf(headers: HeaderList, scheme: string): string | null {
  const at = headers.indexOf('authorization');
  if (at === -1 || headers.indexOf('authorization', at + 1) !== -1) return null;
  const value = headers.values[at] as string;
  if (value.charCodeAt(scheme.length) !== space || value.slice(0, scheme.length).toLowerCase() !== scheme) return null;
  return value.slice(scheme.length + 1).trim();
}

const space = 0x20;

/** Encodes text as a header value, with one character per byte. Null if it is not valid in a header. */
export function headerValueOf(text: string): string | null {
  // oxlint-disable-next-line no-control-regex -- they are what must not be there (RFC 9110 5.5)
  return /[\0-\x1f\x7f]/.test(text) ? null : Buffer.from(text).toString('latin1');
}
