// Chooses the operator that a proxy tries next. Each round tries every resolved address once, in random order, so
// proxies spread over the replicas and move on from one that is down or lagging. Names are resolved again each round,
// because Pods come and go. While DNS does not respond, the last known addresses are used.

import { resultWithin } from '#proxy/common/process/clock.ts';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { joinHostPort, serverOf, unbracketed } from '#proxy/common/primitives/net/address.ts';
import type { Log } from '#proxy/common/process/log.ts';
import { lookupAddresses } from '#proxy/common/process/dns/lookup.ts';
import { nameCache } from '#proxy/common/process/dns/name-cache.ts';

export interface AddressesOptions {
  /** `host:port`. */
  readonly addresses: readonly string[];
  readonly random: () => number;
  readonly resolve: (host: string) => Promise<readonly string[]>;
  readonly log: Log;
}

/** For DNS when addresses are already known. An unreachable server would take 10 s for each search domain. */
const timeoutMs = 2_000;

/**
 * Resolves the operator's name, and also puts the name into the name cache, so that the stream follows a move. The name of
 * a Service is not followed: an operator Pod closes its streams when it terminates, and thousands of sidecars would
 * otherwise keep asking the cluster's DNS.
 */
export function resolveOperator(host: string): Promise<readonly string[]> {
  if (!/\.svc(?:\.|$)/.test(host)) void nameCache.tryResolve(host.toLowerCase());
  return lookupAddresses(host);
}

export class OperatorAddresses {
  private readonly options: AddressesOptions;
  /** The last resolved addresses of each name. */
  private readonly known = new Map<string, string[]>();
  private round: string[] = [];
  private last = '';
  private count = 0;
  /** Replicas that were skipped since the last session, because they were stale or had unread inputs. */
  private readonly avoided = new Set<string>();

  constructor(options: AddressesOptions) {
    this.options = options;
  }

  async next(): Promise<string> {
    if (this.round.length === 0) {
      const found = await Promise.all(this.options.addresses.map((address) => this.locate(address)));
      this.round = shuffled([...new Set(found.flat())], this.options.random);
      this.count = this.round.length;
      for (const address of this.avoided) if (!this.round.includes(address)) this.avoided.delete(address);
      // Do not start with the address that just failed.
      if (this.round.length > 1 && this.round[0] === this.last) this.round.push(this.round.shift() ?? '');
    }
    this.last = this.round.shift() ?? '';
    return this.last;
  }

  /** The configured host that has resolved to `address`. */
  nameOf(address: string): string | undefined {
    const [configured] = [...this.known].find(([, found]) => found.includes(address)) ?? [];
    return configured && serverOf(configured, 0).host.toLowerCase();
  }

  /** Ends the round, because its remaining addresses may be hours old. */
  forgetRound(): void {
    this.round = [];
    this.avoided.clear();
  }

  /** Whether to skip a replica that is in trouble. It is skipped once, so it is accepted if no other one is better. */
  avoids(address: string): boolean {
    if (this.count < 2 || this.avoided.has(address)) return false;
    this.avoided.add(address);
    return true;
  }

  private async locate(address: string): Promise<string[]> {
    const resolved = this.resolve(address);
    const known = this.known.get(address);
    if (known === undefined) return resolved;
    return (await resultWithin(timeoutMs, resolved)) ?? known;
  }

  private async resolve(address: string): Promise<string[]> {
    const colon = address.lastIndexOf(':');
    const [host, port] = [address.slice(0, colon), address.slice(colon + 1)];
    try {
      const all = await this.options.resolve(unbracketed(host));
      const found = all.map((each) => joinHostPort(each, port));
      this.known.set(address, found);
      return found;
    } catch (error) {
      this.options.log.debug({ host, err: error }, 'cannot resolve the host name of the operator');
      const isNone = codeOf(error) === 'ENOTFOUND';
      // With the unresolved name, connecting fails in the same way and reports the error.
      return (isNone ? undefined : this.known.get(address)) ?? [address];
    }
  }
}

function shuffled(items: string[], random: () => number): string[] {
  return items
    .map((item): [number, string] => [random(), item])
    .toSorted(([a], [b]) => a - b)
    .map(([, item]) => item);
}
