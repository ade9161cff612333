// Dispatches socket events to the owner of the socket, which is stored in a property. All sockets share the same listeners,
// so connections need no closures.

import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { copyOfRead, readShared } from './shared-reads.ts';

export interface SocketOwner {
  receive(data: Buffer): void;
  /** Replaces receive() for an owner that copies what it keeps. The next read of any socket overwrites `data`. */
  receiveShared?(data: Buffer): void;
  inputEnded(): void;
  drained(): void;
  closed(): void;
}

const ownerOf: unique symbol = Symbol('owner');
const transportOf: unique symbol = Symbol('transport');

interface OwnedSocket extends Socket {
  [ownerOf]: SocketOwner;
  [transportOf]?: Socket;
}

export function ownSocket(socket: Socket, owner: SocketOwner): void {
  const owned = (socket as Partial<OwnedSocket>)[ownerOf] !== undefined;
  (socket as OwnedSocket)[ownerOf] = owner;
  if (owned) return;
  socket.on('data', onData);
  socket.push = push;
  socket.on('end', onEnd);
  socket.on('drain', onDrain);
  socket.on('error', onError);
  socket.on('close', onClose);
}

/** Makes the socket an ordinary stream again. Its errors are still ignored. */
export function disownSocket(socket: Socket): void {
  if ((socket as Partial<OwnedSocket>)[ownerOf] === undefined) return;
  socket.push = plainPush;
  socket.off('data', onData).off('end', onEnd).off('drain', onDrain).off('close', onClose);
}

function plainPush(this: Socket, chunk: Buffer | null): boolean {
  return Readable.prototype.push.call(this, chunk);
}

/** For a socket with an owner: reads through the shared buffer. */
export function readCheaply(socket: Socket): void {
  readShared(socket, onSharedData);
}

function onSharedData(this: Socket, data: Buffer): void {
  const owner = (this as OwnedSocket)[ownerOf];
  if (owner.receiveShared === undefined) owner.receive(copyOfRead(data));
  else owner.receiveShared(data);
}

function onData(this: Socket, data: Buffer): void {
  (this as OwnedSocket)[ownerOf].receive(data);
}

/**
 * Passes data directly to the owner of a flowing socket, which saves a tick per read compared to Node's streams. Paused
 * sockets, buffered data and the end of the stream still go through Node.
 */
function push(this: Socket, chunk: Buffer | null): boolean {
  if (chunk === null || this.readableFlowing !== true || this.readableLength > 0 || this.destroyed) {
    return Readable.prototype.push.call(this, chunk);
  }
  (this as OwnedSocket)[ownerOf].receive(chunk);
  return true;
}

function onEnd(this: Socket): void {
  (this as OwnedSocket)[ownerOf].inputEnded();
}

function onDrain(this: Socket): void {
  (this as OwnedSocket)[ownerOf].drained();
}

/** Ignored, because `close` follows. */
function onError(): void {}

function onClose(this: Socket): void {
  (this as OwnedSocket)[ownerOf].closed();
}

/**
 * Resets the connection, so that the peer does not mistake partial data for a complete message. After the FIN was sent,
 * libuv refuses a reset and the socket would never close, so it is destroyed normally.
 */
export function resetSocket(socket: Socket): void {
  if (socket.destroyed) return;
  const transport = (socket as OwnedSocket)[transportOf] ?? socket;
  // TLS sockets of outgoing connections have no raw socket to reset. A missing close_notify also marks the data as
  // incomplete.
  if (transport instanceof TLSSocket) socket.destroy();
  else if (transport.destroyed || (socket.writableEnded && socket.writableLength === 0)) socket.destroy();
  else transport.resetAndDestroy();
}

/** TLS sockets cannot reset a connection, but the raw socket below can. */
export function tieTransport(socket: Socket, transport: Socket): void {
  (socket as OwnedSocket)[transportOf] = transport;
}
