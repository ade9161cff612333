// The names and values of the cookies of all OIDCAdaptors. Browsers store them across releases, so they cannot change.
// BASE is `cookieName`, a hyphen, and eight hex digits that depend on the filter's key.
//
//   BASE, BASE-1 … BASE-3                  the session (session-cookies.ts)
//   oidc-DIGEST-marks                      the BASE of the filter's last session, under a name that survives a new key
//   BASE-login-N, BASE-target…, BASE-browser…      logins that have begun (pending-logins.ts)

import type { Cookie } from '#proxy/pipeline/login-state.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

/** Browsers accept 4,096 bytes, including name and attributes. */
export const maxCookieLength = 3800;
const maxCookies = 4;
/** Maximum characters in the cookies of a session, or of a long URL. */
export const maxSealedLength = maxCookies * maxCookieLength;

const firstPartName = /-[\da-f]{8}(?:-target)?$/;
/** The number of parts, and at least the 28 bytes that encryption adds. */
const firstPartValue = /^[1-4]\.[\w-]{38}/;
const laterPartName = /-[1-3]$/;
const smallCookieName = /-[\da-f]{8}-(?:login-[0-7]|browser(?:-[\w-]{22})?|marks)$/;

/**
 * Removes the cookies of all OIDCAdaptors from a request, also those of former keys, and adds them to `taken`. Servers have
 * no use for them, could replay them, and may reject long headers. Any cookie whose name begins with `ownBase` is removed.
 */
export function takeLoginCookies(headers: HeaderList, ownBase: string, taken: Cookie[]): void {
  const fields = headers.getAll('cookie');
  if (fields.length === 0) return;
  const cookies = (fields.length === 1 ? (fields[0] ?? '') : fields.join('; ')).split(';').map(parseCookie);
  const isOurs = ({ name, value }: Cookie): boolean => {
    if (name.startsWith(ownBase) || smallCookieName.test(name)) return true;
    if (firstPartName.test(name)) return firstPartValue.test(value);
    return laterPartName.test(name) && sealedNames().has(name.slice(0, -2));
  };
  let names: ReadonlySet<string> | undefined;
  const sealedNames = (): ReadonlySet<string> =>
    (names ??= new Set(cookies.flatMap((one) => (firstPartName.test(one.name) && isOurs(one) ? one.name : []))));
  const others: string[] = [];
  for (const cookie of cookies) {
    if (isOurs(cookie)) taken.push(cookie);
    else others.push(cookie.text);
  }
  if (others.length === 0) headers.delete('cookie');
  else if (others.length < cookies.length) headers.set('Cookie', others.join(';').trimStart());
}

function parseCookie(text: string): Cookie & { readonly text: string } {
  const equals = text.indexOf('=');
  return { name: equals === -1 ? '' : text.slice(0, equals).trim(), value: text.slice(equals + 1).trim(), text };
}

/** The value of the first cookie with this name, or ``. */
export function valueOf(cookies: readonly Cookie[], name: string): string {
  for (const cookie of cookies) if (cookie.name === name) return cookie.value;
  return '';
}

/** Splits a text across cookies; null if it is too long. `3.AAAA` in the first cookie means that two more follow. */
export function split(name: string, text: string, attributes: string): string[] | null {
  if (text.length > maxSealedLength) return null;
  const count = Math.ceil(text.length / maxCookieLength);
  return Array.from({ length: count }, (_, i) => {
    const part = text.slice(i * maxCookieLength, (i + 1) * maxCookieLength);
    return (i === 0 ? `${name}=${count}.${part}` : `${name}-${i}=${part}`) + attributes;
  });
}

/** The text that split() has divided, or ``. */
export function joined(cookies: readonly Cookie[], name: string): string {
  const first = valueOf(cookies, name);
  const count = first[1] === '.' ? Number(first[0]) : 0;
  let text = count > 0 ? first.slice(2) : '';
  for (let i = 1; i < count; i++) text += valueOf(cookies, `${name}-${i}`);
  return text;
}

/** The names of all cookies that split() may use. */
export function partNames(name: string): string[] {
  return Array.from({ length: maxCookies }, (_, i) => (i === 0 ? name : `${name}-${i}`));
}

export function deletion(name: string, path: string): string {
  return `${name}=; Path=${path}; Max-Age=0`;
}
