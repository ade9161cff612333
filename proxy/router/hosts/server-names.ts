// The Gateway listeners that share a TLS port, by hostname. A connection's server name selects one of them. A request
// for another listener's host is misdirected, even if both listeners have the same certificate.

import { anyHost, type CompiledHost, compileHost } from './host.ts';
import { HostIndex } from './host-index.ts';
import { comparePrecedence, type OwnerRouter } from '../owner.ts';

export interface ServerName<T> {
  readonly host: CompiledHost;
  readonly owner: OwnerRouter<T>;
}

export class ServerNames<T> {
  private readonly index = new HostIndex<ServerName<T>>((a, b) =>
    comparePrecedence(a.owner.precedence, b.owner.precedence),
  );
  private readonly byOwner = new Map<string, readonly ServerName<T>[]>();

  /** An earlier owner with the same name must have been removed. */
  add(owner: OwnerRouter<T>, hostnames: readonly string[]): void {
    const names = hostnames.map((hostname) => ({ host: patternOf(hostname), owner }));
    for (const name of names) this.index.add(name.host, name);
    this.byOwner.set(owner.name, names);
  }

  remove(owner: string): void {
    for (const name of this.byOwner.get(owner) ?? []) this.index.remove(name.host, name);
    this.byOwner.delete(owner);
  }

  /** The most specific listener for the host. */
  of(host: string): ServerName<T> | null {
    return this.byOwner.size === 0 ? null : this.index.best(host);
  }
}

function patternOf(hostname: string): CompiledHost {
  if (hostname === '') return anyHost;
  const isWildcard = hostname.startsWith('*.');
  return compileHost(isWildcard ? { kind: 'suffix', value: hostname.slice(1) } : { kind: 'exact', value: hostname });
}
