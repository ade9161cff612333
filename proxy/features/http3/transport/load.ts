// Prepares what all HTTP/3 ports of a thread share: the compiled module, the counters and the proxy's secret.

import { randomBytes, randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import path from 'node:path';
import type { ListenerContent } from '#proxy/common/contract/units/units.ts';
import type { Transport, TransportOwner } from '#proxy/listeners/transport.ts';
import type { ThreadContext } from '#proxy/runtime/worker/thread-feature.ts';
import { engine } from '#proxy/toolkit/wasm/engine.ts';
import { createFile } from '#proxy/common/process/atomic-file.ts';
import { openStats } from '../stats.ts';
import { systemCallsIfAvailable } from './datagram-sender.ts';
import { Http3Port } from './port.ts';

export type LoadContext = Pick<ThreadContext, 'index' | 'group' | 'shared' | 'stateDir' | 'log'>;

/** The bundle has the file beside its chunks (hack/build/bundle.ts). */
const moduleFile = new URL(import.meta.url.endsWith('.ts') ? '../quic/quic.wasm' : 'quic.wasm', import.meta.url);

export async function loadHttp3(
  context: LoadContext,
): Promise<(content: ListenerContent, owner: TransportOwner) => Transport> {
  const { index, shared, log } = context;
  const group = context.group ?? { id: randomUUID(), count: 1 };
  const code = await engine.compile(await readFile(moduleFile));
  const secret = (await storedSecret(context)) ?? group.id;
  const deps = {
    code,
    secret,
    index,
    group,
    shared,
    log,
    add: openStats(context),
    systemCalls: systemCallsIfAvailable(),
  };
  return (_content, owner) => new Http3Port(owner, deps);
}

/**
 * With the same secret after a restart, the proxy can tell clients at once that their connections are gone (RFC 9000
 * 10.3). Other proxies must not have it: a misrouted packet would then end a live connection.
 */
async function storedSecret({ stateDir, log }: LoadContext): Promise<string | null> {
  if (stateDir === '') return null;
  const file = path.join(stateDir, 'quic-secret');
  try {
    await createFile(file, randomBytes(32).toString('hex'));
  } catch (error) {
    log.warn({ err: error, file }, 'cannot store the QUIC secret; after a restart, HTTP/3 clients wait for a timeout');
  }
  const secret = await readFile(file, 'latin1').catch(() => '');
  return secret.length >= 64 ? secret : null;
}
