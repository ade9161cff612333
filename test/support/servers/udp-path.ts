// A network path between one UDP client and a server on loopback, with delay, loss and a maximum size of datagrams.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { noLookup } from '#proxy/listeners/udp/udp-sockets.ts';

export interface PathOptions {
  readonly roundTripMs?: number;
  /** Called for each datagram. Returns true to drop it. */
  readonly loses?: (bytes: number, direction: 'toClient' | 'toServer') => boolean;
}

/** The client sends to `address`. */
export async function startUdpPath(
  serverPort: number,
  { roundTripMs = 0, loses }: PathOptions,
): Promise<Disposable & { readonly address: string }> {
  const socket = createSocket({ type: 'udp4', lookup: noLookup, recvBufferSize: 4 * 1024 * 1024 });
  const listening = once(socket, 'listening');
  socket.bind(0, '127.0.0.1');
  await listening;
  let clientPort = 0;
  let isOpen = true;
  const deliver = (data: Buffer, port: number): void => {
    if (isOpen) socket.send(data, port, '127.0.0.1');
  };
  socket.on('message', (data, { port }) => {
    const isFromServer = port === serverPort;
    if (!isFromServer) clientPort = port;
    if (loses?.(data.length, isFromServer ? 'toClient' : 'toServer') === true) return;
    const to = isFromServer ? clientPort : serverPort;
    if (roundTripMs === 0) deliver(data, to);
    else setTimeout(deliver, roundTripMs / 2, data, to);
  });
  return {
    address: `127.0.0.1:${socket.address().port}`,
    [Symbol.dispose]() {
      isOpen = false;
      socket.close();
    },
  };
}
