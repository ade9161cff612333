// Distinguishes a Pod that has only left its Service from a Pod that is gone. A changed selector or a failing readiness
// probe withdraws a Pod that is still working on requests. Without a sidecar its responses would arrive, so the sidecar
// waits for them too.

import { once } from 'node:events';
import { connect } from 'node:net';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { splitHostPort } from '#proxy/common/primitives/net/address.ts';
import type { IsAlive } from '#proxy/upstream/health/awaited.ts';

const timeoutMs = 5000;

/** Calls that wait for the same endpoint share one check. */
export function livenessCheck(): IsAlive {
  const running = new Map<string, Promise<boolean>>();
  return (endpoint) =>
    running.getOrInsertComputed(endpoint, () => isReachable(endpoint).finally(() => running.delete(endpoint)));
}

/**
 * A Pod that refuses the connection counts as alive, because its kernel will reset the open connections if their
 * process ends.
 */
async function isReachable(endpoint: string): Promise<boolean> {
  const socket = connect(splitHostPort(endpoint));
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(timeoutMs) });
    // A reset keeps the sidecar of that Pod from passing this test connection on to its application.
    socket.resetAndDestroy();
    return true;
  } catch (error) {
    socket.destroy();
    return codeOf(error) === 'ECONNREFUSED';
  }
}
