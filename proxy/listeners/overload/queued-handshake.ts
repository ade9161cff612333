// A connection whose TLS handshake waits in the thread's backlog.

import type { PendingConnection } from '../pending-connection.ts';
import type { Backlog } from './backlog.ts';
import { handshakeMs } from './host-queue.ts';

export interface HandshakeSteps {
  /** Reads the ClientHello, and calls `then` with the host pattern that its server name matches. */
  readonly readHost?: (then: (host: string) => void) => void;
  readonly begin: () => void;
  readonly refuse: () => void;
}

/** Calls `begin`, now or when the thread has time for it, or else `refuse`. Calls neither if the connection closes first. */
export function queueHandshake(
  backlog: Backlog | undefined,
  { socket }: PendingConnection,
  { readHost, begin, refuse }: HandshakeSteps,
): void {
  if (backlog === undefined) return begin();
  const queue = (host: string): void => {
    const since = performance.now();
    if (backlog.admits(since, handshakeMs)) return begin();
    socket.pause();
    backlog.addHandshake({
      handshakeFor: host,
      since,
      begin,
      refuse,
      abort: () => void socket.destroy(),
      get isGone() {
        return socket.destroyed;
      },
    });
  };
  // Reading ahead delays the handshake by one turn of the event loop, so it only pays in a wave.
  if (readHost !== undefined && backlog.hasWaveOfHandshakes) readHost(queue);
  else queue('');
}
