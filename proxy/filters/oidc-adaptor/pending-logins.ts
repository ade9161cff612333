// Remembers a login from the redirect to the provider until the browser returns. Proxies keep nothing:
//
//   state               travels through the provider. It seals the way back, the deadline and an ID of the browser, so any
//                       number of tabs can log in at once. The nonce and the PKCE verifier are derived from it
//   BASE-browser-ID     proves at the callback that this browser began the login. Tabs that start together each set one
//   BASE-browser        names one of those IDs on all paths, so that later logins reuse it instead of adding cookies
//   BASE-login-N        eight cookies that logins take in turn. They hold a way back that is too long for `state`, and mark a
//                       failed login
//   BASE-target         a way back that is also too long for a login cookie. All logins of a browser share it

import { randomBytes } from 'node:crypto';
import { deflateRawSync, inflateRawSync } from 'node:zlib';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { Cookie } from '#proxy/pipeline/login-state.ts';
import { deletion, joined, partNames, split, valueOf } from './cookie-format.ts';
import type { CookieSeal } from './sealed-cookies.ts';

export interface Login {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
  /** The way back: what the user originally requested. */
  readonly target: string;
  /** In milliseconds since 1970. It is 0 once the login has failed. */
  readonly until: number;
}

export const loginMs = 600_000;
/** Longer than a login, so that a user who has left the login page open still gets back to the page. */
const browserSeconds = 86_400;
/** Providers limit the length of `state`, or of the whole query. */
export const maxStateLength = 1024;
/** Maximum bytes of the state and the way back in a login cookie. */
const maxInlineBytes = 2112;
const loginSlots = 8;
const browserId = /^[\w-]{22}$/;
/** The layout of a state's content: the browser's ID, the deadline, and then the compressed way back. */
const idBytes = 16;
const headBytes = idBytes + 6;
const retrySuffix = '.2';

export class PendingLogins {
  private readonly base: string;
  private readonly seal: CookieSeal;
  private readonly callbackPath: string;

  constructor(base: string, seal: CookieSeal, callbackPath: string) {
    this.base = base;
    this.seal = seal;
    this.callbackPath = callbackPath;
  }

  /** `turn` selects the login cookie. Returns the login and its `Set-Cookie` values. */
  begin(
    cookies: readonly Cookie[],
    { target, turn, isRetry }: { readonly target: string; readonly turn: number; readonly isRetry: boolean },
  ): { readonly login: Login; readonly cookies: string[] } {
    const known = valueOf(cookies, `${this.base}-browser`);
    const id = (browserId.test(known) ? Buffer.from(known, 'base64url') : randomBytes(idBytes)).toString('base64url');
    const until = Date.now() + loginMs;
    const head = Buffer.alloc(headBytes).fill(id, 0, idBytes, 'base64url');
    head.writeUIntBE(Math.floor(until), idBytes, headBytes - idBytes);
    let [state, isWhole] = ['', false];
    for (const wayBack of shorterForms(target)) {
      const sealed = this.seal.seal('state', Buffer.concat([head, deflateRawSync(wayBack)]));
      [state, isWhole] = [slotLetter(turn) + sealed + (isRetry ? retrySuffix : ''), wayBack === target];
      if (state.length <= maxStateLength) break;
    }
    const login = this.loginOf(state, target, until);
    const lifetime = `Max-Age=${browserSeconds}`;
    return {
      login,
      cookies: [
        ...this.store(login, isWhole),
        `${this.base}-browser-${id}=1; Path=${this.callbackPath}; ${lifetime}`,
        `${this.base}-browser=${id}; Path=/; ${lifetime}`,
      ],
    };
  }

  /** The login that `state` belongs to, which may have expired. Null if this browser did not begin it. */
  find(cookies: readonly Cookie[], state: string): (Login & { readonly hasCookie: boolean }) | null {
    const stored = this.inCookie(cookies, state);
    const carried = this.inState(cookies, state);
    const login = stored ?? carried;
    if (login === null) return null;
    // Each place holds as much of the way back as fits there.
    const targets = [stored?.target ?? '', carried?.target ?? '', this.longTarget(cookies, state) ?? ''];
    const target = targets.reduce((longest, one) => (one.length > longest.length ? one : longest));
    return { ...login, target, hasCookie: stored !== null };
  }

  /** The way back of a login that this filter began, in whichever browser. Null for any other `state`. */
  wayBackIn(state: string): string | null {
    return this.openState(state)?.target ?? null;
  }

  /** Deletes the cookies that only this login needed. */
  end(cookies: readonly Cookie[], state: string): string[] {
    const long = this.longTarget(cookies, state) === null ? [] : partNames(`${this.base}-target`);
    return [this.loginName(state), ...long].map((name) => deletion(name, this.callbackPath));
  }

  /** Marks the login as failed, so that reloading the callback begins a new login instead of repeating the failure. */
  fail(state: string, target: string): string[] {
    return state.length > maxStateLength ? [] : this.store({ state, nonce: '', verifier: '', target, until: 0 }, false);
  }

  private loginOf(state: string, target: string, until: number): Login {
    const [nonce, verifier] = [this.seal.derive('nonce', state), this.seal.derive('verifier', state)];
    return { state, nonce, verifier, target, until };
  }

  private store(login: Login, isTargetInState: boolean): string[] {
    const { state, target: whole } = login;
    const room = isTargetInState ? 0 : maxInlineBytes - state.length;
    const target = shorterForms(whole).find((one) => Buffer.byteLength(JSON.stringify(one)) <= room) ?? '/';
    const attributes = `; Path=${this.callbackPath}; Max-Age=${loginMs / 1000}`;
    const cookie = `${this.loginName(state)}=${this.seal.seal('login', JSON.stringify({ ...login, target }))}${attributes}`;
    if (target === whole || isTargetInState) return [cookie];
    const sealed = this.seal.seal(`target ${state}`, deflateRawSync(whole));
    return [cookie, ...(split(`${this.base}-target`, sealed, attributes) ?? [])];
  }

  private inCookie(cookies: readonly Cookie[], state: string): Login | null {
    const opened = this.seal.open('login', valueOf(cookies, this.loginName(state)));
    const login = opened === null ? null : (JSON.parse(opened.toString()) as Login);
    return login?.state === state ? login : null;
  }

  private inState(cookies: readonly Cookie[], state: string): Login | null {
    const opened = this.openState(state);
    if (opened === null || valueOf(cookies, `${this.base}-browser-${opened.browser}`) === '') return null;
    return this.loginOf(state, opened.target, opened.until);
  }

  private openState(state: string): { browser: string; target: string; until: number } | null {
    const opened = this.seal.open('state', state.slice(1).replace(retrySuffix, ''));
    if (opened === null) return null;
    return {
      browser: opened.toString('base64url', 0, idBytes),
      target: inflateRawSync(opened.subarray(headBytes)).toString(),
      until: opened.readUIntBE(idBytes, headBytes - idBytes),
    };
  }

  private longTarget(cookies: readonly Cookie[], state: string): string | null {
    const opened = this.seal.open(`target ${state}`, joined(cookies, `${this.base}-target`));
    return opened === null ? null : inflateRawSync(opened).toString();
  }

  private loginName(state: string): string {
    return `${this.base}-login-${(state.codePointAt(0) ?? 0) % loginSlots}`;
  }
}

/**
 * Whether a login may be repeated by itself. A second attempt has a suffix, so that a browser without cookies does not
 * loop. States of 43 characters come from restartingState().
 */
export function isFirstAttempt(state: string): boolean {
  return /^(?:[\w-]{43}|[\w-]{64,})$/.test(state);
}

/** A state that belongs to no login, so that the callback begins a new one. */
export function restartingState(): string {
  return randomBytes(32).toString('base64url');
}

/** The first character of a state selects its login cookie. */
function slotLetter(turn: number): string {
  return String.fromCodePoint(0x61 + ((turn >>> 0) % loginSlots));
}

/** The way back, the same without its query, and the root of its host. */
function shorterForms(target: string): string[] {
  return [target, rawPathOf(target), target.startsWith('/') ? '/' : `${new URL(target).origin}/`];
}
