// When idle TCP connections are probed. A proxy sets up its sockets with ten probes within ten seconds, after a minute of
// silence. A sidecar stands in for connections that have no probes at all, so it needs other times.

import type { Socket } from 'node:net';

/** The connection tracking of a Pod forgets a half-closed connection after 60 s without a packet. */
const sidecarProbeAfterMs = 30_000;
/** Ten probes at this interval outlast a pause of the network of 90 s. */
const sidecarProbeIntervalMs = 10_000;

let isSidecar = false;

/** Applies to all later connections of this thread. */
export function useSidecarKeepAlive(): void {
  isSidecar = true;
}

/** Call it for each connected socket. It only changes the sockets of a sidecar. */
export function adjustKeepAlive(socket: Socket): void {
  if (isSidecar) socket.setKeepAlive(true, sidecarProbeAfterMs, sidecarProbeIntervalMs);
}
