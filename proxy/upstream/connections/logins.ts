// Connection-based authentication: NTLM, and Negotiate (RFC 4559) on most servers. Later requests on the connection run
// as the authenticated user, with or without credentials. A client that logs in therefore gets private connections to
// one endpoint until its own connection closes. The login takes several requests, and later requests need not repeat
// it.

import { type HeaderList, sameName } from '#proxy/protocols/exchange/headers.ts';
import type { Pool } from './pool.ts';
import type { Target } from './target.ts';
import type { ClientLink, UpstreamRequest } from '../upstream.ts';

interface Login {
  /** The client's private connections. */
  own: Pool;
  /** The shared connections to the same endpoint. */
  shared: Pool;
  /** Null once the endpoint is removed. */
  target: Target | null;
  /** The client's latest request. */
  request: UpstreamRequest;
}

export class Logins {
  private readonly clients = new Map<ClientLink, Login>();

  get size(): number {
    return this.clients.size;
  }

  get pools(): Pool[] {
    return Array.from(this.clients.values(), ({ own }) => own);
  }

  /** The target where the client is logged in; null if there is none or its endpoint was removed. */
  targetOf(client: ClientLink, request: UpstreamRequest): Target | null {
    const login = this.clients.get(client);
    if (login === undefined) return null;
    login.request = request;
    return login.target;
  }

  /** Finds the client whose latest request this is. */
  clientOf(request: UpstreamRequest): ClientLink | null {
    for (const [client, login] of this.clients) if (login.request === request) return client;
    return null;
  }

  /** Gives the client private connections to one address. Without a client, they serve only this request. */
  begin(
    request: UpstreamRequest,
    client: ClientLink | null,
    { target, address }: { target: Target; address: number },
  ): Target {
    const shared = target.pools[address] as Pool;
    const own = shared.apart();
    const login: Login = { own, shared, target: target.with(own), request };
    const former = client === null ? undefined : this.clients.get(client);
    former?.own.drain();
    if (client === null) own.drain();
    else this.clients.set(client, login);
    if (client !== null && former === undefined) client.onClosed(() => this.end(client));
    return login.target as Target;
  }

  /** Called when the upstream's targets change. */
  follow(targets: readonly Target[]): void {
    if (this.clients.size === 0) return;
    const byPool = new Map(targets.flatMap((target) => target.pools.map((pool) => [pool, target])));
    for (const login of this.clients.values()) {
      login.target = byPool.get(login.shared)?.with(login.own) ?? null;
      if (login.target === null) login.own.drain();
    }
  }

  private end(client: ClientLink): void {
    this.clients.get(client)?.own.drain();
    this.clients.delete(client);
  }
}

const scheme = /^\s*(?:ntlm|negotiate)\b/i;

/** Whether the request has credentials that may authenticate its connection. */
export function logsIn({ names, values }: HeaderList): boolean {
  for (let i = 0; i < names.length; i++) {
    const name = names[i] as string;
    // Cache-Control has the same length.
    if (name.length !== 13 || (name.charCodeAt(0) | 0x20) !== 0x61 || !sameName(name, 'authorization')) continue;
    if (scheme.test(values[i] as string)) return true;
  }
  return false;
}
