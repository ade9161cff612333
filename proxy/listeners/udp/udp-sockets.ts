// The UDP sockets of a port in one thread. A socket for all addresses may answer from another address than the one that was
// asked, because Node has no IP_PKTINFO. Each local address therefore gets its own socket.

import { createSocket, type RemoteInfo, type Socket, type SocketOptions } from 'node:dgram';
import { containBug } from '#proxy/common/process/contain.ts';
import type { ListenAddress } from '../listen-sockets.ts';
import { localAddresses } from './local-addresses.ts';

export type Destination = Pick<RemoteInfo, 'address' | 'port'>;

export interface UdpOwner {
  /** `socket` is the number for replies. */
  onDatagram(data: Buffer, from: RemoteInfo, socket: number): void;
  onBound?(socket: Socket, number: number): void;
  onBindError(address: string, error: Error): void;
}

export const maxSockets = 256;
/** The kernel reduces this to `net.core.rmem_max` and `wmem_max`. */
const kernelBufferBytes = 4 * 1024 * 1024;
/** Bytes that wait in the process for a full kernel buffer. Further datagrams are lost, as in a router. */
export const maxQueuedBytes = 1024 * 1024;

/** The default would delay every datagram by a tick. */
export const noLookup: SocketOptions['lookup'] = (address, _options, done) => done(null, address, 0);

export class UdpSockets {
  /** The number of bound sockets. */
  bound = 0;
  /** By socket number. An address keeps its number. */
  readonly addresses: string[] = [];
  private readonly sockets: (Socket | undefined)[] = [];
  private readonly address: ListenAddress;
  private readonly owner: UdpOwner;

  constructor(address: ListenAddress, owner: UdpOwner) {
    this.address = address;
    this.owner = owner;
  }

  /** Binds addresses that are new or failed before, and closes the sockets of those that are gone. Resolves when each bind has ended. */
  refresh(): Promise<unknown> {
    const { primary, further } = localAddresses(this.address.host);
    const wanted = [...new Set([...primary, ...further])].slice(0, maxSockets);
    for (const [number, address] of this.addresses.entries()) if (!wanted.includes(address)) this.unbind(number);
    const binding: Promise<void>[] = [];
    for (const address of wanted) {
      if (!this.addresses.includes(address)) this.addresses.push(address);
      const number = this.addresses.indexOf(address);
      if (this.sockets[number] === undefined) binding.push(this.bind(address, number, primary.includes(address)));
    }
    return Promise.all(binding);
  }

  /** Sends `data` in datagrams of `segment` bytes, and may keep it. Returns false if it was dropped. */
  send(number: number, data: Buffer, segment: number, to: Destination): boolean {
    const socket = this.sockets[number];
    if (socket === undefined || to.port === 0 || socket.getSendQueueSize() > maxQueuedBytes) return false;
    if (data.length <= segment) socket.send(data, to.port, to.address);
    else {
      for (let at = 0; at < data.length; at += segment) {
        socket.send(data, at, Math.min(segment, data.length - at), to.port, to.address);
      }
    }
    return true;
  }

  /** Whether the socket is bound, and no datagram waits in the process for it. */
  isIdle(number: number): boolean {
    return this.sockets[number]?.getSendQueueCount() === 0;
  }

  close(): void {
    for (const number of this.sockets.keys()) this.unbind(number);
  }

  private bind(address: string, number: number, isPrimary: boolean): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const { port, reusePort } = this.address;
    const socket = createSocket({ type: address.includes(':') ? 'udp6' : 'udp4', reusePort, lookup: noLookup });
    socket.on('message', (data, from) => {
      try {
        this.owner.onDatagram(data, from, number);
      } catch (error) {
        containBug({ work: 'request' }, error);
      }
    });
    // Later errors concern single datagrams.
    socket.on('error', (error) => {
      if (this.sockets[number] === socket) return;
      socket.close();
      // Another program may own a further address, as a node's DNS cache does.
      if (isPrimary) this.owner.onBindError(address, error);
      resolve();
    });
    socket.bind({ address, port, exclusive: true }, () => {
      this.sockets[number] = socket;
      this.bound++;
      try {
        socket.setRecvBufferSize(kernelBufferBytes);
        socket.setSendBufferSize(kernelBufferBytes);
      } catch {
        // Systems other than Linux refuse a size above their limit, and keep the default.
      }
      this.owner.onBound?.(socket, number);
      resolve();
    });
    return promise;
  }

  private unbind(number: number): void {
    const socket = this.sockets[number];
    if (socket === undefined) return;
    this.sockets[number] = undefined;
    this.bound--;
    socket.close();
  }
}
