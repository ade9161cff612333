// Finds out when a certificate, a bundle of CAs or a set of revocation lists stops working, and which certificates the
// lists revoke.

import { X509Certificate } from 'node:crypto';
import { RecentTexts } from '../text/recent-texts.ts';
import { sha256Hex } from './digest.ts';
import { blocksIn, readPem } from './pem.ts';

/** Milliseconds since 1970. */
export interface Period {
  readonly notBefore: number;
  readonly notAfter: number;
}

export type ExpiringKind = 'certificate' | 'ca' | 'crl';

/** Thousands of units may have the same bundle of a hundred CAs. */
const known = new RecentTexts<{ readonly period: Period | undefined }>(256 * 1024);

/** Undefined if the text cannot be read or never expires. */
export function validityOf(text: string, kind: ExpiringKind): Period | undefined {
  const id = kind + sha256Hex(text);
  const found = known.get(id) ?? { period: readValidity(text, kind) };
  known.set(id, found);
  return found.period;
}

function readValidity(text: string, kind: ExpiringKind): Period | undefined {
  const pem = readPem(text, kind);
  if (typeof pem !== 'string') return undefined;
  const blocks = blocksIn(pem).flatMap(({ der }) => (der === null ? [] : [der]));
  try {
    const period = kind === 'crl' ? ofLists(blocks) : ofCertificates(blocks, kind);
    return Number.isFinite(period?.notAfter) ? period : undefined;
  } catch {
    // Whoever loads the text reports that it is damaged.
    return undefined;
  }
}

const byEnd = (a: Period, b: Period): number => a.notAfter - b.notAfter;

/** A bundle works until its last CA ends, because old CAs usually stay in it. A chain ends with its leaf. */
function ofCertificates(blocks: readonly Buffer[], kind: ExpiringKind): Period | undefined {
  const all = blocks
    .map((der) => new X509Certificate(der))
    .map(({ ca, validFrom, validTo }) => ({ ca, notBefore: Date.parse(validFrom), notAfter: Date.parse(validTo) }));
  const found = kind === 'ca' ? all.toSorted(byEnd).at(-1) : (all.find(({ ca }) => !ca) ?? all[0]);
  return found && { notBefore: found.notBefore, notAfter: found.notAfter };
}

/** Each CA needs a current list, so the first CA whose newest list ends decides. */
function ofLists(blocks: readonly Buffer[]): Period | undefined {
  const lists = blocks.map(readList).toSorted(byEnd);
  const newest = new Map(lists.map(({ issuer, notBefore, notAfter }) => [issuer, { notBefore, notAfter }]));
  return [...newest.values()].toSorted(byEnd)[0];
}

/** Reads revocation lists in PEM, and ignores their dates and signatures. */
export class RevokedCertificates {
  /** Serial numbers by the name of their issuer, both as DER in hexadecimal. */
  private readonly serials = new Map<string, Set<string>>();

  constructor(pem: string) {
    for (const { issuer, entries } of blocksIn(pem).flatMap(({ der }) => (der === null ? [] : [readList(der)]))) {
      const serials = this.serials.getOrInsertComputed(issuer, () => new Set());
      for (let rest = entries; rest.length > 0;) {
        const entry = firstElement(rest);
        serials.add(firstElement(entry.content).content.toString('hex'));
        ({ rest } = entry);
      }
    }
  }

  /** Whether the certificate is revoked. Undefined if there is no list from the certificate's issuer. */
  has({ raw }: X509Certificate): boolean | undefined {
    // RFC 5280 4.1: an optional version, the serial number, the algorithm, and the issuer.
    const fields = firstElement(firstElement(raw).content).content;
    const serial = firstElement(fields[0] === tags.integer ? fields : firstElement(fields).rest);
    const issuer = firstElement(firstElement(serial.rest).rest);
    return this.serials.get(issuer.content.toString('hex'))?.has(serial.content.toString('hex'));
  }
}

const tags = { integer: 0x02, utcTime: 0x17, generalizedTime: 0x18, sequence: 0x30 };

/** RFC 5280 5.1. Node has no parser for revocation lists. */
function readList(der: Buffer): Period & { readonly issuer: string; readonly entries: Buffer } {
  const fields = firstElement(firstElement(der).content).content;
  const algorithm = firstElement(fields[0] === tags.integer ? firstElement(fields).rest : fields);
  const issuer = firstElement(algorithm.rest);
  const afterThisUpdate = firstElement(issuer.rest).rest;
  const notAfter = timeIn(afterThisUpdate);
  const afterDates = notAfter === Number.POSITIVE_INFINITY ? afterThisUpdate : firstElement(afterThisUpdate).rest;
  return {
    issuer: issuer.content.toString('hex'),
    notBefore: timeIn(issuer.rest),
    notAfter,
    entries: afterDates[0] === tags.sequence ? firstElement(afterDates).content : Buffer.alloc(0),
  };
}

/** Infinite if `der` does not begin with a time, since `nextUpdate` is optional. */
function timeIn(der: Buffer): number {
  if (der[0] !== tags.utcTime && der[0] !== tags.generalizedTime) return Number.POSITIVE_INFINITY;
  const digits = firstElement(der).content.toString('latin1');
  const century = digits < '50' ? '20' : '19';
  const full = der[0] === tags.utcTime ? century + digits : digits;
  return Date.parse(full.replace(/^(\d{4})(\d\d)(\d\d)(\d\d)(\d\d)/, '$1-$2-$3T$4:$5:'));
}

/** X.690 8.1. Throws if the head of the element is cut off. */
function firstElement(der: Buffer): { readonly content: Buffer; readonly rest: Buffer } {
  const lengthBytes = Math.max(0, der.readUInt8(1) - 0x80);
  const start = 2 + lengthBytes;
  const end = start + (lengthBytes === 0 ? der.readUInt8(1) : der.readUIntBE(2, lengthBytes));
  return { content: der.subarray(start, end), rest: der.subarray(end) };
}
