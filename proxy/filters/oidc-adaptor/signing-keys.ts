// Keeps the provider's key set. `openid-client` verifies the signatures, but its own cache would refuse a new key for up to
// a minute, while some providers sign with a new key at once.

import { isMapping, type Mapping } from '#proxy/common/primitives/mapping.ts';
import { type Clock, pause, resultWithin } from '#proxy/common/process/clock.ts';
import { type Expiry, expiryIn, hasExpired } from '#proxy/common/process/expiry.ts';
import { JwtKeyError, keysOfSet, withoutEmptyMembers } from '#proxy/toolkit/credentials/jwt/keys.ts';
import { signedPayload } from '#proxy/toolkit/credentials/jwt/token.ts';
import { jsonObjectIn } from '#proxy/toolkit/credentials/oauth-client.ts';

export const keySetMs = 300_000;
/** The shortest time between two fetches. */
export const keySetPauseMs = 5000;
/** How long new tokens wait for the renewal of a key set that has their key. The former tokens may be revoked already. */
const renewalWaitMs = 500;

interface KeySet {
  readonly url: string;
  readonly keys: readonly Mapping[];
  readonly until: Expiry;
}

export class SigningKeys {
  private readonly clock: Clock;
  private readonly read: (url: string) => Promise<string>;
  private known: KeySet | null = null;
  private fetching: Promise<KeySet> | null = null;
  private fetchedAt = -Infinity;

  constructor(clock: Clock, read: (url: string) => Promise<string>) {
    this.clock = clock;
    this.read = read;
  }

  /** The keys with which to judge a token that has just come from the provider. Rejects if they cannot be fetched. */
  async keysFor(token: string, url: string): Promise<readonly Mapping[]> {
    const { known, clock } = this;
    const usable = known?.url === url && hasKeyFor(token, known.keys) ? known : null;
    if (usable !== null && !hasExpired(usable.until, clock.now())) return usable.keys;
    // The code or refresh token is already spent, so waiting for the end of the pause is better than failing.
    const waitMs = known === null ? 0 : Math.max(0, this.fetchedAt + keySetPauseMs - clock.now());
    if (usable !== null && waitMs > 0) return usable.keys;
    this.fetching ??= this.fetch(url, waitMs).finally(() => (this.fetching = null));
    if (usable === null) return (await this.fetching).keys;
    const fetched = this.fetching.catch(() => null);
    return ((await resultWithin(renewalWaitMs, fetched, (ms, run) => clock.timer(ms, run))) ?? usable).keys;
  }

  private async fetch(url: string, waitMs: number): Promise<KeySet> {
    await pause(this.clock, waitMs);
    this.fetchedAt = this.clock.now();
    const { keys } = jsonObjectIn(await this.read(url));
    if (!Array.isArray(keys) || keys.length === 0) throw new Error('the response from `jwks_uri` has no keys');
    // The library compares even an empty `kid` with that of the token.
    const repaired = keys.filter(isMapping).map((key) => ({ ...withoutEmptyMembers(key), kid: key['kid'] }));
    return (this.known = { url, keys: repaired, until: expiryIn(keySetMs, this.clock.now()) });
  }
}

/** Also checks the signature, because some providers keep the ID of a key that they replace, or name no key at all. */
function hasKeyFor(token: string, keys: readonly Mapping[]): boolean {
  const { kid } = jsonObjectIn(Buffer.from(token.split('.', 1)[0] ?? '', 'base64url').toString());
  const named = keys.filter((key) => kid === undefined || key['kid'] === kid);
  try {
    return named.length > 0 && signedPayload(token, keysOfSet(JSON.stringify({ keys: named }))) !== 'signature';
  } catch (error) {
    // The library knows more types of keys than keysOfSet() does.
    if (error instanceof JwtKeyError) return true;
    throw error;
  }
}
