// A connection whose TLS handshake waits in the thread's backlog. Nothing is read from it meanwhile.

import type { PendingConnection } from '../pending-connection.ts';
import type { Backlog } from './backlog.ts';
import { handshakeMs, handshakeQueue } from './host-queue.ts';

/** Calls `begin`, now or when the thread has time for it, or else `refuse`. Calls neither if the connection closes first. */
export function queueHandshake(
  backlog: Backlog | undefined,
  { socket }: PendingConnection,
  steps: { readonly begin: () => void; readonly refuse: () => void },
): void {
  const since = performance.now();
  if (backlog === undefined || backlog.admits(since, handshakeMs)) return steps.begin();
  socket.pause();
  backlog.add(handshakeQueue, {
    ...steps,
    since,
    abort: () => void socket.destroy(),
    get isGone() {
      return socket.destroyed;
    },
  });
}
