// Consul's blocking queries: a request that names the last index is held until something changes.

import { type Answer, jsonOf, type Transport } from '#operator/features/registries/discovery/transport.ts';
import { unexpected } from '#operator/features/registries/discovery/metadata.ts';
import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import { request } from './api.ts';

/** Below the idle timeout of common load balancers. */
export const maxWaitMs = 30_000;

interface Query {
  readonly path: string;
  readonly waitMs: number;
  /** The minimum interval between requests. */
  readonly gapMs: number;
  readonly signal: AbortSignal;
}

/** Consul was restored or lost its data. In the next session, the watcher distrusts missing instances. */
export class RewoundError extends RegistryError {}

/** Yields the current response, and then a new one after each change or wait. */
export async function* changes(
  transport: Transport,
  { path, waitMs, gapMs, signal }: Query,
): AsyncGenerator<{ readonly answer: Answer; readonly index: bigint }> {
  let index = 0n;
  while (!signal.aborted) {
    const started = transport.clock.now();
    // Consul adds up to a sixteenth to the wait.
    const blocking = { query: { index: String(index), wait: `${waitMs}ms` }, waitMs: (waitMs * 17) / 16 };
    const answer = await request(transport, { path, signal, ...(index > 0n && blocking) }).catch((error: unknown) => {
      if (!signal.aborted) throw error;
      return null;
    });
    if (answer === null) return;
    index = indexOf(answer, index);
    yield { answer, index };
    await transport.pause(Math.max(0, started + gapMs - transport.clock.now()), signal);
  }
}

/** 0 for an error that has no index. `previous` is the last index of the same query. */
export function indexOf(answer: Answer, previous: bigint): bigint {
  const header = String(answer.headers['x-consul-index']);
  if (!/^\d{1,20}$/.test(header)) {
    if (answer.status !== 200) return 0n;
    jsonOf(answer);
    throw unexpected('Consul');
  }
  const index = BigInt(header) || 1n;
  if (index < previous) throw new RewoundError('BadResponse', 'the index of Consul went backwards');
  return index;
}
