// The bytes of the journal: a header line that names format and protocol, then records.
//
//   record = length (4 bytes) · CRC-32 of the payload (4 bytes) · payload: JSON of a JournalDelta, or a block of units
//
// A change is a group of records, all but the last marked `more`. Anything after the last complete group, such as a
// torn write, is dropped, so any prefix of the file yields a state that once existed.

import { crc32 } from 'node:zlib';
import { protocolVersion, type WireUnit } from '#proxy/common/contract/messages.ts';
import { unpackUnits, type Packed } from './unit-blocks.ts';

export interface JournalDelta {
  /** The view's version after this change; `` if the state does not exactly match a view. */
  readonly version: string;
  readonly upserts: readonly WireUnit[];
  readonly removes: readonly string[];
  /** The next record belongs to the same change. */
  readonly more: boolean;
}

export interface JournalState {
  version: string;
  readonly units: Map<string, WireUnit>;
}

const anyHeader = Buffer.from('easegress-units ');
/**
 * Format 1 is the same without blocks. A format 1 reader would mistake the first block for a torn tail and serve the
 * stale state before it. The new number makes it reject the file instead.
 */
export const journalHeader = headerOf(2);
const headerBefore = headerOf(1);

function headerOf(format: number): Buffer {
  return Buffer.from(`${anyHeader.toString()}${format} protocol ${protocolVersion.major}\n`);
}

const prefixBytes = 8;
/** Units per record. Keeps a record far below the limit of the length field, and the work per turn small. */
const unitsPerRecord = 128;

function encodeDelta(delta: JournalDelta): Buffer {
  return encodeRecord(Buffer.from(JSON.stringify(delta)));
}

function encodeRecord(payload: Uint8Array): Buffer {
  const prefix = Buffer.allocUnsafe(prefixBytes);
  prefix.writeUInt32BE(payload.length, 0);
  prefix.writeUInt32BE(crc32(payload), 4);
  return Buffer.concat([prefix, payload]);
}

/** A change, or the whole state as one change. Units may be produced lazily, because there may be very many. */
export interface JournalChange {
  readonly version: string;
  readonly upserts: Iterable<Packed>;
  readonly removes: readonly string[];
}

export function* encodeChange({ version, upserts, removes }: JournalChange): Generator<Buffer> {
  let batch: WireUnit[] = [];
  for (const unit of upserts) {
    if (unit instanceof Uint8Array) {
      yield encodeRecord(unit);
      continue;
    }
    // A large unit gets its own record, because many together would exceed the maximum string length.
    if (batch.length === unitsPerRecord || (batch.length > 0 && (unit.large ?? batch[0]?.large) !== undefined)) {
      yield encodeDelta({ version, upserts: batch, removes: [], more: true });
      batch = [];
    }
    batch.push(unit);
  }
  yield encodeDelta({ version, upserts: batch, removes, more: false });
}

export interface DecodedJournal {
  readonly state: JournalState;
  /** Length of the header and all complete groups, which is the offset of the next record. */
  readonly validBytes: number;
}

export function isJournal(bytes: Buffer): boolean {
  return bytes.subarray(0, anyHeader.length).equals(anyHeader) && bytes.includes('\n');
}

/** Returns null if it is not a journal of this version. */
export function decodeJournal(bytes: Buffer): DecodedJournal | null {
  const header = bytes.subarray(0, journalHeader.length);
  if (!header.equals(journalHeader) && !header.equals(headerBefore)) return null;
  const state: JournalState = { version: '', units: new Map() };
  let group: JournalDelta[] = [];
  let at = journalHeader.length;
  let validBytes = at;
  for (;;) {
    const payload = payloadAt(bytes, at);
    const delta = payload === null ? null : parseDelta(payload);
    if (payload === null || delta === null) return { state, validBytes };
    at += prefixBytes + payload.length;
    group.push(delta);
    if (delta.more) continue;
    for (const part of group) applyDelta(state, part);
    group = [];
    validBytes = at;
  }
}

function payloadAt(bytes: Buffer, at: number): Buffer | null {
  if (at + prefixBytes > bytes.length) return null;
  const end = at + prefixBytes + bytes.readUInt32BE(at);
  if (end > bytes.length) return null;
  const payload = bytes.subarray(at + prefixBytes, end);
  return crc32(payload) === bytes.readUInt32BE(at + 4) ? payload : null;
}

const openingBrace = 0x7b;

/** The checksum shows that we wrote it. The schemas validate its content again when it is applied. */
function parseDelta(payload: Buffer): JournalDelta | null {
  try {
    if (payload[0] !== openingBrace) return { version: '', upserts: unpackUnits(payload), removes: [], more: true };
    return JSON.parse(payload.toString()) as JournalDelta;
  } catch {
    return null;
  }
}

function applyDelta(state: JournalState, delta: JournalDelta): void {
  for (const name of delta.removes) state.units.delete(name);
  for (const unit of delta.upserts) state.units.set(unit.name, unit);
  state.version = delta.version;
}
