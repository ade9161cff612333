// Sessions are stored encrypted in the browser. A cookie holds 4 KB and tokens are often longer, so a session may span
// several. During login, a separate ten-minute cookie holds the values that the provider's response must match.

import { randomBytes } from 'node:crypto';
import type { HeaderList } from '#proxy/exchange/headers.ts';
import { RecentTexts } from '#proxy/primitives/recent-texts.ts';
import { cookieOf } from '#proxy/exchange/cookies.ts';
import { CookieSeal } from './sealed-cookies.ts';

export interface Session {
  readonly accessToken: string;
  /** `` from providers that only know OAuth 2. */
  readonly idToken: string;
  /** JSON in base64. */
  readonly userInfo: string;
  /** When it ends without a refresh, in milliseconds since 1970. */
  readonly until: number;
  /** The tokens are refreshed by the first request between `at` and `until`. */
  readonly refresh?: { readonly token: string; readonly at: number; readonly until: number };
}

export interface Login {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
  /** Path and query that the person wanted. */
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
/** Browsers take 4,096 bytes with name and attributes. */
const longestCookie = 3800;
const mostCookies = 4;
/** Logins that one browser can have under way. */
const loginSlots = 8;
/** Characters of sessions that were read lately. */
const remembered = 4 * 1024 * 1024;

export class SessionCookies {
  private readonly name: string;
  private readonly seal: CookieSeal;
  private readonly loginPath: string;
  private readonly known = new RecentTexts<Session>(remembered);

  constructor({ name, secret, owner, loginPath }: CookieOptions) {
    this.seal = new CookieSeal(secret, owner);
    this.name = `${name}-${this.seal.mark}`;
    this.loginPath = loginPath;
  }

  /** Null unless it is valid or can be refreshed. */
  session(headers: HeaderList): Session | null {
    const text = this.sealedSession(headers);
    if (text === '') return null;
    let session = this.known.get(text) ?? null;
    if (session === null) {
      const opened = this.seal.open('session', text);
      if (opened === null) return null;
      session = JSON.parse(opened) as Session;
      this.known.set(text, session);
    }
    return Date.now() < endOf(session) ? session : null;
  }

  /** `3.AAAA` in the first cookie: there are two more. */
  private sealedSession(headers: HeaderList): string {
    const [, count = '', start = ''] = /^([1-9])\.(.+)$/.exec(cookieOf(headers, this.name)) ?? [];
    let text = start;
    for (let i = 1; i < Number(count); i++) text += cookieOf(headers, `${this.name}-${i}`);
    return text;
  }

  /** Values of `Set-Cookie`. Throws when the tokens are too long for cookies. */
  keep(session: Session): string[] {
    const sealed = this.seal.seal('session', JSON.stringify(session));
    const count = Math.ceil(sealed.length / longestCookie);
    const { refresh, ...withoutRefresh } = session;
    if (count > mostCookies && refresh !== undefined) return this.keep(withoutRefresh);
    if (count > mostCookies)
      throw new Error(
        `the tokens are too long for cookies: ${sealed.length} characters; request fewer scopes or claims`,
      );
    const seconds = Math.floor((endOf(session) - Date.now()) / 1000);
    return Array.from({ length: count }, (_, i) => {
      const part = sealed.slice(i * longestCookie, (i + 1) * longestCookie);
      const cookie = i === 0 ? `${this.name}=${count}.${part}` : `${this.name}-${i}=${part}`;
      return `${cookie}; Path=/; Max-Age=${seconds}`;
    });
  }

  /** Values of `Set-Cookie` that delete the session. */
  clear(): string[] {
    return Array.from({ length: mostCookies }, (_, i) => `${this.name}${i === 0 ? '' : `-${i}`}=; Path=/; Max-Age=0`);
  }

  /** The cookie for a new login. It is sent only to the callback path. */
  begin(login: Omit<Login, 'until'>): string {
    const sealed = this.seal.seal('login', JSON.stringify({ ...login, until: Date.now() + loginMs }));
    return this.loginCookie(login.state, sealed, loginMs / 1000);
  }

  /** The login that `state` belongs to; null when this browser has not begun it, or too long ago. */
  login(headers: HeaderList, state: string): Login | null {
    const opened = this.seal.open('login', cookieOf(headers, this.loginName(state)));
    const login = opened === null ? null : (JSON.parse(opened) as Login);
    return login !== null && login.state === state && Date.now() < login.until ? login : null;
  }

  /** Deletes the cookie of a finished login, so that the provider's response is accepted only once. */
  end({ state }: Login): string {
    return this.loginCookie(state, '', 0);
  }

  private loginCookie(state: string, value: string, seconds: number): string {
    return `${this.loginName(state)}=${value}; Path=${this.loginPath}; Max-Age=${seconds}`;
  }

  private loginName(state: string): string {
    return `${this.name}-login-${(state.codePointAt(0) ?? 0) % loginSlots}`;
  }

  /** Servers have no use for these cookies, and some take no long headers. */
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

/**
 * A random `state`, whose first character selects the login cookie. Consecutive turns use different cookies, so that the
 * tabs of a browser do not overwrite each other's.
 */
export function newState(turn: number): string {
  return String.fromCodePoint(0x61 + ((turn >>> 0) % loginSlots)) + randomBytes(32).toString('base64url').slice(1);
}

function endOf({ until, refresh }: Session): number {
  return Math.max(until, refresh?.until ?? 0);
}

/** Adds values from SessionCookies to a response of `origin`, which no cache may store then. */
export function setCookies(headers: HeaderList, values: readonly string[], origin: string): void {
  const attributes = `; HttpOnly; SameSite=Lax${origin.startsWith('https:') ? '; Secure' : ''}`;
  headers.set('Cache-Control', 'no-store');
  for (const value of values) headers.append('Set-Cookie', value + attributes);
}
