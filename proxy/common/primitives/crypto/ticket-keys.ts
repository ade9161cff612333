// Session ticket keys (RFC 5077, RFC 8446 4.6.1). A ticket proves an earlier handshake, including the client's
// identity: a resuming client presents no certificate. Each key is therefore bound to one listener and one client
// certificate policy, and a ticket is invalid under another CA or revocation list. All threads of a proxy derive the
// same keys independently. Every twelve hours a new secret is derived from the previous one, which is discarded, so a
// memory dump cannot decrypt older tickets. If the operator distributes a secret, sessions resume at any proxy of the
// fleet; otherwise each proxy has its own secret.

import { hkdfSync, randomBytes } from 'node:crypto';
import { sha256 } from './digest.ts';

export interface TicketScope {
  readonly listener: string;
  /** How client certificates are requested and verified. */
  readonly clientAuth: string;
  readonly ca: string;
  readonly crl: string;
}

export const ticketEpochMs = 12 * 3_600_000;

export const secretBytes = 32;
/** The maximum number of epochs to catch up on, one by one: more than a year. */
const maxEpochsBehind = 1_000;

/** The secret of one epoch, as passed between threads. */
export interface TicketSecret {
  readonly epoch: number;
  readonly bytes: Uint8Array;
}

export function newTicketSecret(now = Date.now()): TicketSecret {
  return { epoch: epochAt(now), bytes: randomBytes(secretBytes) };
}

export function epochAt(now: number): number {
  return Math.floor(now / ticketEpochMs);
}

/** Derives one fleet's secret from a shared one. A fleet cannot derive another fleet's secret from its own. */
export function secretOfFleet({ epoch, bytes }: TicketSecret, fleet: string): TicketSecret {
  const derived = hkdfSync('sha256', bytes, '', `easegress session tickets of fleet\n${fleet}`, secretBytes);
  return { epoch, bytes: Buffer.from(derived) };
}

export class TicketSecrets {
  private current: TicketSecret;
  /** Hash of the most recently adopted secret. */
  private taken = '';

  constructor(first: TicketSecret) {
    this.current = { epoch: first.epoch, bytes: Buffer.from(first.bytes) };
  }

  /** Adopts a secret and derives later ones from it. Returns false if it was already adopted or is unusable. */
  take({ epoch, bytes }: TicketSecret, now: number): boolean {
    const taken = `${epoch} ${sha256(bytes).toString('hex')}`;
    const usable = bytes.length === secretBytes && Math.abs(epochAt(now) - epoch) <= maxEpochsBehind;
    if (taken === this.taken || !usable) return false;
    this.taken = taken;
    this.current.bytes.fill(0);
    this.current = { epoch, bytes: Buffer.from(bytes) };
    return true;
  }

  /** The secret for the epoch of `now` (wall clock). If the clock goes back, the latest secret stays in use. */
  at(now: number): TicketSecret {
    const epoch = epochAt(now);
    while (this.current.epoch < epoch) this.current = next(this.current);
    return this.current;
  }
}

function next({ epoch, bytes }: TicketSecret): TicketSecret {
  const following = Buffer.from(hkdfSync('sha256', bytes, '', 'easegress next session tickets', secretBytes));
  bytes.fill(0);
  return { epoch: epoch + 1, bytes: following };
}

/** Node's format: 16 bytes of name, 16 for the MAC, 16 for the cipher. */
export function ticketKeys({ epoch, bytes }: TicketSecret, scope: TicketScope): Buffer {
  const info = `easegress session tickets\n${epoch}\n${scope.listener}\n${clientPolicyHash(scope)}`;
  return Buffer.from(hkdfSync('sha256', bytes, '', info, 48));
}

/** 32 hex characters, the maximum length of a session ID context. */
export function clientPolicyHash({ clientAuth, ca, crl }: Omit<TicketScope, 'listener'>): string {
  return sha256(JSON.stringify([clientAuth, ca, crl])).toString('hex', 0, 16);
}
