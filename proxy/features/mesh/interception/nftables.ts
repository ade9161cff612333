// Encodes a table of nftables for netlink, so that the image needs neither nft nor iptables. netfilter.ts has the rules.
//
// The numbers are those of linux/netfilter/nf_tables.h. Headers are little-endian, like both platforms of the image.

import { type IpVersion, networkBounds } from '#proxy/common/primitives/net/ip.ts';

/** The expressions of a rule, or of a part of one. */
export type Rule = readonly Buffer[];

export interface NatChain {
  readonly name: string;
  readonly hook: keyof typeof hooks;
  readonly rules: readonly Rule[];
}

const IPPROTO_TCP = 6;
const types = { begin: 0x10, end: 0x11, newTable: 0xa00, deleteTable: 0xa02, newChain: 0xa03, newRule: 0xa06 };
const flags = { request: 0x1, ack: 0x4, create: 0x400, append: 0x800 };
/** The IDs of the netfilter hooks, with the priorities that nft calls `dstnat` and `srcnat`. */
const hooks = {
  prerouting: { id: 0, priority: -100 },
  output: { id: 3, priority: -100 },
  postrouting: { id: 4, priority: 100 },
};
const metaKeys = { priority: 2, outputInterface: 5, user: 10, family: 15, protocol: 16 };
const headers = { network: 1, transport: 2 };
const comparisons = { equal: 0, atMost: 3, atLeast: 5 };
const natTypes = { source: 0, destination: 1 };
const registers = { verdict: 0, value: 1 };
/** `source` and `destination` are offsets in the IP header. `trackedDestination` is a key of connection tracking. */
const families = {
  4: { id: 2, size: 4, source: 12, destination: 16, trackedDestination: 20 },
  6: { id: 10, size: 16, source: 8, destination: 24, trackedDestination: 22 },
};

/** One transaction that replaces the table of the family `inet` with this name. */
export function replaceTable(name: string, chains: readonly NatChain[]): Buffer {
  const table = text(1, name);
  return Buffer.concat([
    message(types.begin, 0),
    // Deleting a table that does not exist would fail the transaction, so the table is created first.
    message(types.newTable, flags.create, table),
    message(types.deleteTable, 0, table),
    message(types.newTable, flags.create | flags.ack, table),
    ...chains.flatMap((chain) => {
      const { id, priority } = hooks[chain.hook];
      const hook = nested(4, number(1, id), number(2, priority));
      return [
        message(types.newChain, flags.create, table, text(3, chain.name), hook, text(7, 'nat')),
        ...chain.rules.map((rule) =>
          message(types.newRule, flags.create | flags.append, table, text(2, chain.name), nested(4, ...rule)),
        ),
      ];
    }),
    message(types.end, 0),
  ]);
}

export function metaIs(key: 'priority' | 'outputInterface' | 'user', value: number): Rule {
  return [loadMeta(key), compare('equal', Buffer.from(Uint32Array.of(value).buffer))];
}

export function isTcp(): Rule {
  return [loadMeta('protocol'), compare('equal', Buffer.of(IPPROTO_TCP))];
}

export function familyIs(version: IpVersion): Rule {
  return [loadMeta('family'), compare('equal', Buffer.of(families[version].id))];
}

export function destinationPortIs(port: number): Rule {
  return [...isTcp(), loadPayload('transport', 2, 2), compare('equal', portBytes(port))];
}

export function destinationIsIn(network: string): Rule {
  const { version, first, last } = networkBounds(network);
  const { destination, size } = families[version];
  return [
    ...familyIs(version),
    loadPayload('network', destination, size),
    compare('atLeast', first),
    compare('atMost', last),
  ];
}

export function accept(): Rule {
  return [expression('immediate', number(1, registers.verdict), nested(2, nested(2, number(1, 1))))];
}

export function redirectTo(port: number): Rule {
  return [
    expression('immediate', number(1, registers.value), nested(2, attribute(1, portBytes(port)))),
    expression('redir', number(1, registers.value)),
  ];
}

/** `dnat to ip saddr` */
export function setDestinationToSource(version: IpVersion): Rule {
  const { source, size } = families[version];
  return [...familyIs(version), loadPayload('network', source, size), translate('destination', version)];
}

/** `snat to ct original ip daddr` */
export function setSourceToOriginalDestination(version: IpVersion): Rule {
  const originalDirection = attribute(3, Buffer.of(0));
  const key = number(2, families[version].trackedDestination);
  return [
    ...familyIs(version),
    expression('ct', number(1, registers.value), key, originalDirection),
    translate('source', version),
  ];
}

function translate(address: keyof typeof natTypes, version: IpVersion): Buffer {
  return expression('nat', number(1, natTypes[address]), number(2, families[version].id), number(3, registers.value));
}

function loadMeta(key: keyof typeof metaKeys): Buffer {
  return expression('meta', number(1, registers.value), number(2, metaKeys[key]));
}

function loadPayload(header: keyof typeof headers, offset: number, size: number): Buffer {
  return expression(
    'payload',
    number(1, registers.value),
    number(2, headers[header]),
    number(3, offset),
    number(4, size),
  );
}

function compare(comparison: keyof typeof comparisons, value: Buffer): Buffer {
  return expression(
    'cmp',
    number(1, registers.value),
    number(2, comparisons[comparison]),
    nested(3, attribute(1, value)),
  );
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

/** Encodes a netlink attribute, padded to a multiple of four bytes. */
function attribute(type: number, value: Buffer): Buffer {
  const bytes = Buffer.alloc(4 + Math.ceil(value.length / 4) * 4);
  bytes.writeUInt16LE(4 + value.length, 0);
  bytes.writeUInt16LE(type, 2);
  value.copy(bytes, 4);
  return bytes;
}
