// A network path between one UDP client and a server on loopback, with delay, loss and a maximum size of datagrams.

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import { noLookup } from '#proxy/listeners/udp/udp-sockets.ts';

export interface PathOptions {
  readonly roundTripMs?: number;
  /** Called for each datagram. Returns true to drop it. */
  readonly loses?: (bytes: number, direction: 'toClient' | 'toServer', datagram: Buffer) => boolean;
}

export interface UdpPath extends Disposable {
  /** The client sends to this address. */
  readonly address: string;
  /**
   * Redirects the client's datagrams to another server, as kube-proxy does, and drops those of the former server. With
   * null, all datagrams are dropped.
   */
  moveTo(serverPort: number | null): void;
  /** Delivers a datagram as if the server had sent it. */
  toClient(datagram: Buffer): void;
}

export async function startUdpPath(
  firstServerPort: number,
  { roundTripMs = 0, loses }: PathOptions = {},
): Promise<UdpPath> {
  const socket = createSocket({ type: 'udp4', lookup: noLookup, recvBufferSize: 4 * 1024 * 1024 });
  const listening = once(socket, 'listening');
  socket.bind(0, '127.0.0.1');
  await listening;
  let serverPort: number | null = firstServerPort;
  const serverPorts = new Set<number | null>([serverPort]);
  let clientPort = 0;
  let isOpen = true;
  const deliver = (data: Buffer, port: number): void => {
    if (isOpen) socket.send(data, port, '127.0.0.1');
  };
  socket.on('message', (data, { port }) => {
    const isFromServer = port === serverPort;
    if (!isFromServer && serverPorts.has(port)) return;
    if (!isFromServer) clientPort = port;
    if (loses?.(data.length, isFromServer ? 'toClient' : 'toServer', data) === true) return;
    const to = isFromServer ? clientPort : serverPort;
    if (to === null) return;
    if (roundTripMs === 0) deliver(data, to);
    else setTimeout(deliver, roundTripMs / 2, data, to);
  });
  return {
    address: `127.0.0.1:${socket.address().port}`,
    moveTo: (port) => void serverPorts.add((serverPort = port)),
    toClient: (datagram) => deliver(datagram, clientPort),
    [Symbol.dispose]() {
      isOpen = false;
      socket.close();
    },
  };
}
