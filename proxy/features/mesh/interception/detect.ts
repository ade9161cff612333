// Detects from the first bytes of an intercepted connection what the client speaks. Whatever is not plainly HTTP counts as
// opaque TCP, and so reaches the server unchanged.

import { meshServerNames } from '#proxy/common/contract/mesh-identity.ts';
import type { PortProtocol } from '#proxy/common/contract/units/mesh-unit.ts';
import { guarded } from '#proxy/protocols/http/socket-events.ts';
import type { PendingConnection } from '#proxy/listeners/pending-connection.ts';
import { serverNameIn } from '#proxy/listeners/tls/client-hello.ts';
import { startTimer } from '#proxy/common/process/timers.ts';

export type Detected = 'http1' | 'http2' | 'meshHttp' | 'meshTcp' | 'opaque';

/** How long a client may be silent before the server is assumed to speak first, in milliseconds. */
export const silenceMs: Readonly<Record<PortProtocol, number>> = { tcp: 250, detect: 1000, http: 600_000 };

export const tlsHandshake = 0x16;
const maxLineBytes = 65_536;

/**
 * Calls `then` once with all data that was read, unless the connection closes first. `timeoutMs` is how long the client
 * may take before its connection counts as opaque.
 */
export function detect(
  pending: PendingConnection,
  timeoutMs: number,
  then: (found: Detected, first: Buffer) => void,
): void {
  const { socket } = pending;
  let first: Buffer = Buffer.alloc(0);
  let isDone = false;
  const stop = (): void => {
    isDone = true;
    clearTimeout(timer);
    socket.off('close', stop);
    pending.onInputEnded = null;
  };
  const finish = (found: Detected | null): void => {
    if (found === null || isDone || socket.destroyed) return;
    stop();
    then(found, first);
  };
  // After a stall of this process, the client's data may already be waiting. setImmediate lets Node read it first.
  const timer = startTimer(() => setImmediate(guarded(socket, finish), 'opaque'), timeoutMs);
  socket.on('close', stop);
  // A client that has half-closed still expects the server's data. Ports with a longer timeout have no server that speaks
  // first, so an empty connection to them is only a port check or a spare connection of a pool.
  pending.onInputEnded = () => (first.length > 0 || timeoutMs <= silenceMs.detect ? finish('opaque') : pending.close());
  pending.peek(null, (data) => finish(classify((first = data))));
}

/** Null if more data is needed. Requests to a forward proxy are opaque, because only their own server can route them. */
export function classify(first: Buffer): Detected | null {
  if (first[0] === tlsHandshake) {
    const name = serverNameIn(first);
    if (name === null) return null;
    return name === meshServerNames.http ? 'meshHttp' : name === meshServerNames.tcp ? 'meshTcp' : 'opaque';
  }
  const end = first.indexOf('\n');
  if (end === -1) {
    const mayBeHttp = /^[A-Z-]{1,20}(?: (?:[/*][^\0]*)?)?$/.test(first.toString('latin1', 0, 64));
    return mayBeHttp && first.length < maxLineBytes ? null : 'opaque';
  }
  const line = first.toString('latin1', 0, end);
  if (line === 'PRI * HTTP/2.0\r') return 'http2';
  return /^[A-Z-]{1,20} \/[^ \0]* HTTP\/1\.[01]\r$/.test(line) ? 'http1' : 'opaque';
}
