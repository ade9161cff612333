// One gateway under test, started for a task, with everything that rows need to know about it.

import { mkdirSync, rmSync } from 'node:fs';
import path from 'node:path';
import { reservePort } from '#test/support/ports.ts';
import { until } from '#test/support/until.ts';
import { startPinned } from '../processes.ts';
import type { Peer, Task } from '../peers/peer.ts';
import { logIn } from './login.ts';

export interface Contestant extends AsyncDisposable {
  readonly peer: Peer;
  readonly pid: number;
  readonly port: number;
  readonly adminPort: number;
  readonly logFile: string;
  /** The session, if the task has a login. */
  readonly cookie: string | undefined;
}

export interface StartOptions {
  readonly task: Task;
  readonly upstreamPort: number;
  /** The gateway gets a fresh folder in it. */
  readonly dir: string;
  readonly cores: string;
}

export async function startContestant(peer: Peer, options: StartOptions): Promise<Contestant> {
  const { task, upstreamPort, cores } = options;
  const dir = path.join(options.dir, peer.name.replaceAll(/\W+/g, '-'));
  rmSync(dir, { recursive: true, force: true });
  mkdirSync(dir, { recursive: true });
  const port = await reservePort();
  const adminPort = await reservePort();
  const logFile = path.join(dir, 'access.log');
  const command = peer.prepare({ task, dir, port, upstreamPort, logFile, adminPort });
  await using stack = new AsyncDisposableStack();
  const { pid } = stack.use(await startPinned(command, cores, port, path.join(dir, 'stderr')));
  // Kubernetes sends no request before a Pod is ready. An earlier one would end our gateway's warm-up, and a gateway
  // without its warm-up needs up to a tenth less CPU for one repeated request.
  if (peer.metrics === true) await until('it is ready', () => isReady(adminPort), 120);
  const cookie = task.login && (await logIn(task.login, port));
  const running = stack.move();
  return { peer, pid, port, adminPort, logFile, cookie, [Symbol.asyncDispose]: () => running.disposeAsync() };
}

function isReady(adminPort: number): Promise<boolean> {
  return fetch(`http://127.0.0.1:${adminPort}/readyz`).then(
    ({ ok }) => ok,
    () => false,
  );
}
