// Sessions are stored encrypted in the browser. A cookie holds 4 KB and tokens are often longer, so a session may span
// several. During login, a separate ten-minute cookie holds the values that the provider's response must match.
// A long URL to return to has cookies of its own, which all logins of a browser share to keep its requests small.

import { randomBytes } from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { forbidStoring } from '#proxy/protocols/exchange/no-store.ts';
import { RecentTexts } from '#proxy/common/primitives/text/recent-texts.ts';
import { cookieOf } from '#proxy/protocols/exchange/cookies.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { CookieSeal } from './sealed-cookies.ts';
import { packSession, type Session, unpackSession } from './session.ts';

export interface Login {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
  /** Path and query that the user originally requested. */
  readonly target: string;
  readonly until: number;
}

export interface CookieOptions {
  readonly name: string;
  readonly secret: string;
  readonly owner: string;
  /** Path of `redirectURI`. */
  readonly loginPath: string;
}

const loginMs = 600_000;
/** Browsers accept 4,096 bytes, including name and attributes. */
const maxCookieLength = 3800;
const maxCookies = 4;
/** Maximum characters in the cookies of a session, or of a long URL. */
export const maxSealedLength = maxCookies * maxCookieLength;
/** Maximum characters of a session's tokens and claims before compression. Servers receive them with each request. */
export const maxSessionLength = 64 * 1024;
/** Maximum size in bytes of a URL that is stored in the login cookie itself. */
const maxInlineTarget = 2048;
/** Maximum concurrent logins per browser. */
const loginSlots = 8;
/** Size of the cache of recently read sessions, in characters. */
const remembered = 4 * 1024 * 1024;

export class SessionCookies {
  private readonly name: string;
  private readonly targetName: string;
  private readonly seal: CookieSeal;
  private readonly loginPath: string;
  private readonly known = new RecentTexts<Session>(remembered);

  constructor({ name, secret, owner, loginPath }: CookieOptions) {
    this.seal = new CookieSeal(secret, owner);
    this.name = `${name}-${this.seal.mark}`;
    this.targetName = `${this.name}-target`;
    this.loginPath = loginPath;
  }

  /** Null unless the session is valid or can be refreshed. */
  session(headers: HeaderList): Session | null {
    const text = joined(headers, this.name);
    if (text === '') return null;
    let session = this.known.get(text) ?? null;
    if (session === null) {
      session = this.openSession(text);
      if (session === null) return null;
      this.known.set(text, session, JSON.stringify(session).length);
    }
    return Date.now() < endOf(session) ? session : null;
  }

  private openSession(text: string): Session | null {
    const plain = this.seal.open('session', text);
    if (plain !== null) return JSON.parse(plain.toString()) as Session;
    const packed = this.seal.open('packed session', text);
    return packed === null ? null : unpackSession(packed);
  }

  /** The `Set-Cookie` values, or null if too long. Packing is tried last, as older proxies cannot read it. */
  keep(session: Session): string[] | null {
    const json = JSON.stringify(session);
    if (json.length > maxSessionLength) return null;
    const attributes = `; Path=/; Max-Age=${Math.floor((endOf(session) - Date.now()) / 1000)}`;
    return (
      split(this.name, this.seal.seal('session', json), attributes) ??
      split(this.name, this.seal.seal('packed session', packSession(session)), attributes)
    );
  }

  /** The `Set-Cookie` values that delete the session. */
  clear(): string[] {
    return deletions(this.name, '/');
  }

  /** The cookies for a new login. They are sent only to the callback path. */
  begin(login: Omit<Login, 'until'>): string[] {
    const { state, target: whole } = login;
    const target = [whole, rawPathOf(whole)].find((each) => Buffer.byteLength(JSON.stringify(each)) <= maxInlineTarget);
    const content = JSON.stringify({ ...login, target: target ?? '/', until: Date.now() + loginMs });
    const attributes = `; Path=${this.loginPath}; Max-Age=${loginMs / 1000}`;
    const cookie = `${this.loginName(state)}=${this.seal.seal('login', content)}${attributes}`;
    if (target === whole) return [cookie];
    const sealed = this.seal.seal(`target ${state}`, deflateRawSync(whole));
    return [cookie, ...(split(this.targetName, sealed, attributes) ?? [])];
  }

  /** The login that `state` belongs to; null if this browser did not start it, or if it has expired. */
  login(headers: HeaderList, state: string): Login | null {
    const opened = this.seal.open('login', cookieOf(headers, this.loginName(state)));
    const login = opened === null ? null : (JSON.parse(opened.toString()) as Login);
    const target = this.longTarget(headers, state);
    return login !== null && login.state === state && Date.now() < login.until
      ? { ...login, target: target ?? login.target }
      : null;
  }

  /** Deletes the cookies of a finished login, so that the provider's response is accepted only once. */
  end(headers: HeaderList, { state }: Login): string[] {
    const others = this.longTarget(headers, state) === null ? [] : deletions(this.targetName, this.loginPath);
    return [`${this.loginName(state)}=; Path=${this.loginPath}; Max-Age=0`, ...others];
  }

  private longTarget(headers: HeaderList, state: string): string | null {
    const opened = this.seal.open(`target ${state}`, joined(headers, this.targetName));
    return opened === null ? null : inflateRawSync(opened).toString();
  }

  private loginName(state: string): string {
    return `${this.name}-login-${(state.codePointAt(0) ?? 0) % loginSlots}`;
  }

  /** Servers have no use for these cookies, and some reject long headers. */
  remove(headers: HeaderList): void {
    const fields = headers.getAll('cookie');
    if (!fields.some((field) => field.includes(this.name))) return;
    headers.delete('cookie');
    for (const field of fields) {
      const rest = field.split(';').filter((cookie) => !cookie.trimStart().startsWith(this.name));
      if (rest.length > 0) headers.append('Cookie', rest.join(';').trimStart());
    }
  }
}

/** The first character selects the login cookie in turn, so that a browser's tabs do not overwrite each other's. */
export function newState(turn: number): string {
  return String.fromCodePoint(0x61 + ((turn >>> 0) % loginSlots)) + randomBytes(32).toString('base64url').slice(1);
}

/** Splits a text across cookies; null if it is too long. `3.AAAA` in the first cookie means that two more follow. */
function split(name: string, text: string, attributes: string): string[] | null {
  if (text.length > maxSealedLength) return null;
  const count = Math.ceil(text.length / maxCookieLength);
  return Array.from({ length: count }, (_, i) => {
    const part = text.slice(i * maxCookieLength, (i + 1) * maxCookieLength);
    return (i === 0 ? `${name}=${count}.${part}` : `${name}-${i}=${part}`) + attributes;
  });
}

function joined(headers: HeaderList, name: string): string {
  const [, count = '', start = ''] = /^([1-9])\.(.+)$/.exec(cookieOf(headers, name)) ?? [];
  let text = start;
  for (let i = 1; i < Number(count); i++) text += cookieOf(headers, `${name}-${i}`);
  return text;
}

function deletions(name: string, path: string): string[] {
  return Array.from({ length: maxCookies }, (_, i) => `${name}${i === 0 ? '' : `-${i}`}=; Path=${path}; Max-Age=0`);
}

function endOf({ until, refresh }: Session): number {
  return Math.max(until, refresh?.until ?? 0);
}

/** Adds values from SessionCookies to a response from `origin`, and makes the response uncacheable. */
export function setCookies(headers: HeaderList, values: readonly string[], origin: string): void {
  const attributes = `; HttpOnly; SameSite=Lax${origin.startsWith('https:') ? '; Secure' : ''}`;
  forbidStoring(headers);
  for (const value of values) headers.append('Set-Cookie', value + attributes);
}
