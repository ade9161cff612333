// What an idle keep-alive connection costs above a bare Node server, in the same run: `idleMemory(kind, count)`. The
// server and its clients are separate processes (idle-memory-process.ts). Every connection carries one request and then
// stays idle. Resident memory is read after forced collections, without and with the connections.

import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { atMost, type Figure, type Settings, shown } from './figures.ts';

export const idleKinds = ['plain', 'tls', 'http2'] as const;
/** `http2` runs over TLS, and is compared with a bare TLS server. */
export type IdleKind = (typeof idleKinds)[number];

export interface IdleMemory {
  readonly kind: IdleKind;
  readonly connections: number;
  /** Bytes per connection. */
  readonly bare: number;
  readonly gateway: number;
  /** The cost of the gateway above the bare server. */
  readonly above: number;
}

const targetsKb = { plain: 10, tls: 12, http2: 16 };

export async function measureConnections({ short }: Settings): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const kind of idleKinds) {
    const { above, bare } = await idleMemory(kind, short ? 4000 : 10_000);
    const figure = atMost(
      `idle connection, ${kind}: memory above a bare Node server`,
      targetsKb[kind],
      above / 1024,
      ' KB',
    );
    figures.push({ ...figure, detail: `bare: ${shown(bare / 1024, ' KB')}` });
  }
  return figures;
}

export async function idleMemory(kind: IdleKind, connections: number): Promise<IdleMemory> {
  const bare = await measure('bare', kind, connections);
  const gateway = await measure('gateway', kind, connections);
  return { kind, connections, bare, gateway, above: gateway - bare };
}

const program = path.join(import.meta.dirname, 'idle-memory-process.ts');

async function measure(role: 'bare' | 'gateway', kind: IdleKind, connections: number): Promise<number> {
  await using server = start(role, kind);
  const { port } = await server.said<{ port: number }>();
  await using clients = start('clients', kind);
  // Warms up, because the first connections also pay for compiling code.
  await clients.asked({ port, open: 300 });
  await clients.asked({ port, open: 0 });
  const before = await server.asked<{ rss: number }>({ measure: true });
  await clients.asked({ port, open: connections });
  const after = await server.asked<{ rss: number }>({ measure: true });
  return (after.rss - before.rss) / connections;
}

interface Process extends AsyncDisposable {
  said<T>(): Promise<T>;
  asked<T>(question: object): Promise<T>;
}

function start(role: string, kind: IdleKind): Process {
  const child: ChildProcess = fork(program, [role, kind], { execArgv: ['--expose-gc'], stdio: 'inherit' });
  async function said<T>(): Promise<T> {
    const [answer] = (await Promise.race([once(child, 'message'), failed(child)])) as [T];
    return answer;
  }
  return {
    said,
    async asked<T>(question: object): Promise<T> {
      const answer = said<T>();
      child.send(question);
      return answer;
    },
    async [Symbol.asyncDispose]() {
      if (child.exitCode !== null || child.signalCode !== null) return;
      const gone = once(child, 'exit');
      child.disconnect();
      await gone;
    },
  };
}

async function failed(child: ChildProcess): Promise<never> {
  const [code] = (await once(child, 'exit')) as [number | null];
  throw new Error(`a process of the measurement ended with ${code}`);
}
