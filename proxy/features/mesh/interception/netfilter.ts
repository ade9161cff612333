// Redirects the TCP connections of a Pod to its sidecar, and tells where each was meant to go. The rules are written over
// netlink, so the image needs neither nft nor iptables. In the syntax of nft they are:
//
//   table inet easegress {
//     chain outgoing { type nat hook output;     skuid 13001 accept; oif lo accept; tcp dport EXEMPT accept; tcp redirect to :13002 }
//     chain incoming { type nat hook prerouting; tcp dport { 13000, 13003, EXEMPT } accept;                  tcp redirect to :13001 }
//   }
//
// The numbers are those of linux/netfilter/nf_tables.h. Headers are little-endian, like both platforms of the image.

import { type Socket, SocketAddress } from 'node:net';
import { probePort, sidecarPorts, sidecarUser } from '#proxy/common/contract/sidecar.ts';
import { codeOf, messageOf } from '#proxy/common/primitives/errors.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { loadSystemCalls, type SystemCalls, systemError } from '#proxy/common/process/system-calls.ts';

interface Exemptions {
  readonly skipIncomingPorts: readonly number[];
  readonly skipOutgoingPorts: readonly number[];
}

const NETLINK_NETFILTER = 12;
const SO_ORIGINAL_DST = 80;
const [SOL_IP, SOL_IPV6, IPPROTO_TCP] = [0, 41, 6];
const types = { begin: 0x10, end: 0x11, newTable: 0xa00, deleteTable: 0xa02, newChain: 0xa03, newRule: 0xa06 };
const flags = { request: 0x1, ack: 0x4, create: 0x400, append: 0x800 };
const hooks = { incoming: 0, outgoing: 3 };
const metaKeys = { outputInterface: 5, user: 10, protocol: 16 };
const registers = { verdict: 0, value: 1 };
const loopbackInterface = 1;
/** The chain priority that nft calls `dstnat`. */
const priority = -100;

/** Replaces the rules in one transaction, so the init container can run again. */
export function redirectConnections(exemptions: Exemptions): void {
  try {
    const replies = loadSystemCalls().askNetlink(NETLINK_NETFILTER, batchOf(exemptions));
    if (replies.length === 0) throw new Error('the kernel has not confirmed the rules');
    // Each reply is an nlmsgerr, whose code is 0 for a confirmation.
    const failure = replies.map((reply) => reply.readInt32LE(16)).find((code) => code !== 0);
    if (failure !== undefined) throw systemError(failure, 'the kernel has refused the rules');
  } catch (error) {
    const need =
      codeOf(error) === 'EPERM' ? 'the capability NET_ADMIN' : 'our image, and Linux 5.2 or later with nftables';
    throw new SettingsError(
      `cannot redirect the connections of this Pod: ${messageOf(error)}; this needs ${need}. Without that, use the label easegress.megaease.com/mesh-service`,
    );
  }
}

const sockaddr = Buffer.alloc(28);

/** The address that the client dialled. Null if the connection is closed or not tracked. */
export function originalDestination(calls: SystemCalls, socket: Socket): Address | null {
  const isIpv4 = socket.localAddress?.includes('.') === true;
  if (!calls.readSocketOption(socket, isIpv4 ? SOL_IP : SOL_IPV6, SO_ORIGINAL_DST, sockaddr)) return null;
  const port = sockaddr.readUInt16BE(2);
  if (isIpv4) return { host: sockaddr.subarray(4, 8).join('.'), port };
  const address = sockaddr.toString('hex', 8, 24).replaceAll(/.{4}(?!$)/g, '$&:');
  // Kubernetes writes addresses in the same canonical form (RFC 5952).
  return { host: new SocketAddress({ address, family: 'ipv6' }).address, port };
}

function batchOf({ skipIncomingPorts, skipOutgoingPorts }: Exemptions): Buffer {
  const table = text(1, 'easegress');
  const isTcp = metaIs('protocol', Buffer.of(IPPROTO_TCP));
  const chain = (side: keyof typeof hooks, exempt: readonly Buffer[][]): Buffer[] => [
    message(
      types.newChain,
      flags.create,
      table,
      text(3, side),
      nested(4, number(1, hooks[side]), number(2, priority)),
      text(7, 'nat'),
    ),
    ...[...exempt.map((matches) => [...matches, accept()]), [...isTcp, ...redirectTo(sidecarPorts[side])]].map((rule) =>
      message(types.newRule, flags.create | flags.append, table, text(2, side), nested(4, ...rule)),
    ),
  ];
  const toPort = (port: number): Buffer[] => [...isTcp, ...destinationPortIs(port)];
  const native = (value: number): Buffer => Buffer.from(Uint32Array.of(value).buffer);
  return Buffer.concat([
    message(types.begin, 0),
    // Only a table that exists can be deleted.
    message(types.newTable, flags.create, table),
    message(types.deleteTable, 0, table),
    message(types.newTable, flags.create | flags.ack, table),
    ...chain('outgoing', [
      metaIs('user', native(sidecarUser)),
      metaIs('outputInterface', native(loopbackInterface)),
      ...skipOutgoingPorts.map(toPort),
    ]),
    ...chain('incoming', [sidecarPorts.admin, probePort, ...skipIncomingPorts].map(toPort)),
    message(types.end, 0),
  ]);
}

function metaIs(key: keyof typeof metaKeys, value: Buffer): Buffer[] {
  return [expression('meta', number(1, registers.value), number(2, metaKeys[key])), equals(value)];
}

function destinationPortIs(port: number): Buffer[] {
  const [transportHeader, offset, length] = [number(2, 2), number(3, 2), number(4, 2)];
  return [expression('payload', number(1, registers.value), transportHeader, offset, length), equals(portBytes(port))];
}

function equals(value: Buffer): Buffer {
  return expression('cmp', number(1, registers.value), number(2, 0), nested(3, attribute(1, value)));
}

function accept(): Buffer {
  return expression('immediate', number(1, registers.verdict), nested(2, nested(2, number(1, 1))));
}

function redirectTo(port: number): Buffer[] {
  return [
    expression('immediate', number(1, registers.value), nested(2, attribute(1, portBytes(port)))),
    expression('redir', number(1, registers.value)),
  ];
}

function portBytes(port: number): Buffer {
  return Buffer.of(port >> 8, port & 0xff);
}

function expression(name: string, ...attributes: Buffer[]): Buffer {
  return nested(1, text(1, name), nested(2, ...attributes));
}

/** An nlmsghdr, then an nfgenmsg for the family `inet` and the subsystem nftables. */
function message(type: number, ownFlags: number, ...attributes: Buffer[]): Buffer {
  const bytes = Buffer.concat([Buffer.alloc(16), Buffer.of(1, 0, 0, 10), ...attributes]);
  bytes.writeUInt32LE(bytes.length, 0);
  bytes.writeUInt16LE(type, 4);
  bytes.writeUInt16LE(flags.request | ownFlags, 6);
  return bytes;
}

function nested(type: number, ...attributes: Buffer[]): Buffer {
  return attribute(type | 0x8000, Buffer.concat(attributes));
}

function text(type: number, value: string): Buffer {
  return attribute(type, Buffer.from(`${value}\0`));
}

function number(type: number, value: number): Buffer {
  const bytes = Buffer.alloc(4);
  bytes.writeInt32BE(value);
  return attribute(type, bytes);
}

/** Padded to four bytes. */
function attribute(type: number, value: Buffer): Buffer {
  const bytes = Buffer.alloc(4 + Math.ceil(value.length / 4) * 4);
  bytes.writeUInt16LE(4 + value.length, 0);
  bytes.writeUInt16LE(type, 2);
  value.copy(bytes, 4);
  return bytes;
}
