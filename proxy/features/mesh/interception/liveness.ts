// Distinguishes a Pod that has only left its Service from one that is gone. A change of a selector or a failing readiness probe
// withdraws a Pod that still works on its requests, and without a sidecar their responses would arrive.

import { once } from 'node:events';
import { connect } from 'node:net';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { splitHostPort } from '#proxy/common/primitives/net/address.ts';
import type { IsAlive } from '#proxy/upstream/health/awaited.ts';

const timeoutMs = 5000;

/** Calls that wait for the same endpoint share one check. */
export function livenessCheck(): IsAlive {
  const running = new Map<string, Promise<boolean>>();
  return (endpoint) =>
    getOrInsert(running, endpoint, () => isReachable(endpoint).finally(() => running.delete(endpoint)));
}

/** A Pod that refuses the connection is alive too. Its kernel resets the open connections if their process ends. */
async function isReachable(endpoint: string): Promise<boolean> {
  const socket = connect(splitHostPort(endpoint));
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(timeoutMs) });
    // After a reset, the sidecar of that Pod does not pass the connection on to its application.
    socket.resetAndDestroy();
    return true;
  } catch (error) {
    socket.destroy();
    return codeOf(error) === 'ECONNREFUSED';
  }
}
