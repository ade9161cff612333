// The datagrams that the HTTP/3 ports of two proxies exchange. They go to the public UDP port, so they start like a QUIC packet
// of a version that does not exist.
//
//   toOwner, toClient:  mark · kind · owner (8) · signature (16) · relay port · client port · client host · local host · packet
//   released:           mark · kind · secret (32)
//
// The owner is the port that has the connection, and its key signs both directions. Each host is prefixed with a length
// byte.

import { createHmac, timingSafeEqual } from 'node:crypto';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { idKeyBytes, secretBytes } from './port-keys.ts';

export const kinds = { toOwner: 1, toClient: 2, released: 3 } as const;

/** How a client's packets reach the proxy that relays them. */
export interface ClientPath {
  readonly client: Address;
  /** The relay's local address to which the client sends. */
  readonly localHost: string;
  readonly relayPort: number;
}

const mark = Buffer.from('80fa6567ca', 'hex');
const kindAt = mark.length;
const ownerAt = kindAt + 1;
const signatureAt = ownerAt + 8;
const pathAt = signatureAt + 16;

/** Returns one of `kinds`, or 0 for any other datagram. */
export function kindOf(datagram: Buffer): number {
  const isMarked = datagram[0] === mark[0] && datagram.length > pathAt && mark.compare(datagram, 0, kindAt) === 0;
  return isMarked ? datagram.readUInt8(kindAt) : 0;
}

/** The public name of a port, which is a digest of its shared keys. */
export function nameOfKeys(keys: Buffer): string {
  return sha256(keys).toString('hex', 0, signatureAt - ownerAt);
}

export function ownerOf(datagram: Buffer): string {
  return datagram.toString('hex', ownerAt, signatureAt);
}

export function wrap(kind: number, keys: Buffer, path: ClientPath, packet: Buffer): Buffer {
  const head = Buffer.alloc(pathAt + 4);
  mark.copy(head);
  head.writeUInt8(kind, kindAt);
  head.write(nameOfKeys(keys), ownerAt, 'hex');
  head.writeUInt16BE(path.relayPort, pathAt);
  head.writeUInt16BE(path.client.port, pathAt + 2);
  const hosts = [path.client.host, path.localHost].flatMap((host) => [
    Buffer.of(host.length),
    Buffer.from(host, 'latin1'),
  ]);
  const datagram = Buffer.concat([head, ...hosts, packet]);
  signatureOf(datagram, keys).copy(datagram, signatureAt);
  return datagram;
}

/** Returns null unless the datagram is signed with these keys and complete. */
export function unwrap(datagram: Buffer, keys: Buffer): { readonly path: ClientPath; readonly packet: Buffer } | null {
  if (!timingSafeEqual(signatureOf(datagram, keys), datagram.subarray(signatureAt, pathAt))) return null;
  const clientAt = pathAt + 5;
  const localAt = clientAt + (datagram[clientAt - 1] ?? 0) + 1;
  const packetAt = localAt + (datagram[localAt - 1] ?? 0);
  if (packetAt >= datagram.length) return null;
  const client = { host: datagram.toString('latin1', clientAt, localAt - 1), port: datagram.readUInt16BE(pathAt + 2) };
  const localHost = datagram.toString('latin1', localAt, packetAt);
  return { path: { client, localHost, relayPort: datagram.readUInt16BE(pathAt) }, packet: datagram.subarray(packetAt) };
}

/**
 * The notice needs no signature, because the receiver checks the secret against the port's known keys. It needs no
 * encryption, because the secret no longer protects any connection.
 */
export function releaseNotice(secret: Buffer): Buffer {
  return Buffer.concat([mark, Buffer.of(kinds.released), secret]);
}

export function releasedSecret(datagram: Buffer): Buffer | null {
  return datagram.length === ownerAt + secretBytes ? Buffer.from(datagram.subarray(ownerAt)) : null;
}

function signatureOf(datagram: Buffer, keys: Buffer): Buffer {
  const signature = createHmac('sha256', keys.subarray(idKeyBytes));
  signature.update(datagram.subarray(0, signatureAt)).update(datagram.subarray(pathAt));
  return signature.digest().subarray(0, pathAt - signatureAt);
}
