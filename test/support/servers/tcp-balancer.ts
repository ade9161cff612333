// A TCP load balancer for tests. It distributes connections round-robin among ready members, and forwards closes and
// resets in both directions.

import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { listen } from '../ports.ts';

export interface BalancerMember {
  /** The ports that connections are forwarded to, by port name. */
  readonly ports: Readonly<Record<string, number>>;
  readonly adminPort: number;
}

export interface TcpBalancer extends AsyncDisposable {
  /** The balancer's own ports, by the same names. */
  readonly ports: Readonly<Record<string, number>>;
  /** Connections that every member refused. */
  readonly refused: () => number;
  /** Resolves when the member is ready. */
  add(member: BalancerMember): Promise<void>;
  remove(member: BalancerMember): void;
}

/** Interval of readiness checks. */
const pollMs = 50;

export async function startTcpBalancer(names: readonly string[]): Promise<TcpBalancer> {
  const members = new Set<BalancerMember>();
  const ready = new Set<BalancerMember>();
  const sockets = new Set<Socket>();
  const stop = new AbortController();
  let turn = 0;
  let refused = 0;

  const next = (tried: ReadonlySet<BalancerMember>): BalancerMember | undefined => {
    const candidates = [...members].filter((member) => ready.has(member) && !tried.has(member));
    return candidates[turn++ % Math.max(1, candidates.length)];
  };
  const give = (client: Socket, name: string, tried: ReadonlySet<BalancerMember>): void => {
    const member = next(tried);
    if (member === undefined) {
      refused++;
      client.resetAndDestroy();
      return;
    }
    const server = connect({ port: member.ports[name] ?? 0, host: '127.0.0.1', allowHalfOpen: true, noDelay: true });
    sockets.add(server);
    const failed = (): void => give(client, name, new Set([...tried, member]));
    server.once('error', failed);
    server.once('connect', () => {
      server.off('error', failed);
      join(client, server);
      join(server, client);
    });
    server.on('close', () => sockets.delete(server));
  };

  const servers = names.map((name) => {
    const server = createServer({ allowHalfOpen: true, noDelay: true, pauseOnConnect: true }, (client) => {
      sockets.add(client);
      client.on('error', () => {});
      client.on('close', () => sockets.delete(client));
      give(client, name, new Set());
    });
    return [name, server] as const;
  });
  for (const [, server] of servers) await listen(server);

  const polling = (async () => {
    while (!stop.signal.aborted) {
      for (const member of members) {
        const answer = await fetch(`http://127.0.0.1:${member.adminPort}/readyz`).catch(() => null);
        if (answer?.status === 200 && members.has(member)) ready.add(member);
        else ready.delete(member);
      }
      await sleep(pollMs, undefined, { signal: stop.signal }).catch(() => undefined);
    }
  })();

  return {
    ports: Object.fromEntries(servers.map(([name, server]) => [name, (server.address() as AddressInfo).port])),
    refused: () => refused,
    async add(member) {
      members.add(member);
      while (!ready.has(member)) await sleep(pollMs);
    },
    remove(member) {
      members.delete(member);
      ready.delete(member);
    },
    async [Symbol.asyncDispose]() {
      stop.abort();
      await polling;
      for (const socket of sockets) socket.destroy();
      await Promise.all(servers.map(([, server]) => new Promise((resolve) => server.close(resolve))));
    },
  };
}

/** Forwards data, FIN and resets from `from` to `to`. */
function join(from: Socket, to: Socket): void {
  let ended = false;
  from.on('data', (data: Buffer) => {
    if (!to.write(data)) from.pause();
  });
  to.on('drain', () => from.resume());
  from.on('end', () => {
    ended = true;
    to.end();
  });
  from.on('error', () => {});
  from.on('close', () => {
    if (ended) to.end();
    else to.resetAndDestroy();
  });
  from.resume();
}
