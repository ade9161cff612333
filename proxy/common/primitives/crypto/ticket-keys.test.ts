import { describe, expect, it } from 'vitest';
import { newTicketSecret, secretOfFleet, ticketEpochMs, ticketKeys, TicketSecrets } from './ticket-keys.ts';

const scope = { listener: 'listener/a', clientAuth: 'none', ca: '', crl: '' };

describe('the secret of session tickets', () => {
  it('rotates every twelve hours, identically for all that started with the same secret', () => {
    const first = newTicketSecret(1000);
    const [one, two] = [new TicketSecrets(first), new TicketSecrets(first)];
    const keysOf = (secrets: TicketSecrets, now: number): string => ticketKeys(secrets.at(now), scope).toString('hex');
    const early = keysOf(one, 1000);
    expect(keysOf(one, ticketEpochMs - 1)).toBe(early);
    const later = keysOf(one, 3 * ticketEpochMs);
    expect(later).not.toBe(early);
    expect(keysOf(two, 1000)).toBe(early);
    // Three single steps give the same result as three steps at once.
    for (const epoch of [1, 2]) keysOf(two, epoch * ticketEpochMs);
    expect(keysOf(two, 3 * ticketEpochMs)).toBe(later);
  });

  it('is replaced by the secret of the fleet, and rotates from there', () => {
    const shared = newTicketSecret(ticketEpochMs);
    const [one, two] = [new TicketSecrets(newTicketSecret(0)), new TicketSecrets(newTicketSecret(0))];
    const keysOf = (secrets: TicketSecrets, now: number): string => ticketKeys(secrets.at(now), scope).toString('hex');
    const own = keysOf(one, ticketEpochMs);
    expect(one.take(shared, ticketEpochMs)).toBe(true);
    expect(keysOf(one, ticketEpochMs)).not.toBe(own);
    // The other proxy receives it an epoch later.
    const later = keysOf(one, 2 * ticketEpochMs);
    expect(two.take(shared, 2 * ticketEpochMs)).toBe(true);
    expect(keysOf(two, 2 * ticketEpochMs)).toBe(later);
    // When another replica sends it again, the secret derived from it is kept.
    const kept = one.at(2 * ticketEpochMs);
    expect(one.take(shared, 2 * ticketEpochMs)).toBe(false);
    expect(one.at(2 * ticketEpochMs)).toBe(kept);
  });

  it.each([
    ['of another length', { epoch: 1, bytes: Buffer.alloc(16) }],
    ['of years ago', { epoch: -5_000, bytes: Buffer.alloc(32) }],
    ['of years from now', { epoch: 5_000, bytes: Buffer.alloc(32) }],
  ])('is not replaced by a secret %s', (_, secret) => {
    const secrets = new TicketSecrets(newTicketSecret(0));
    const before = secrets.at(0);
    expect(secrets.take(secret, 0)).toBe(false);
    expect(secrets.at(0)).toBe(before);
  });

  it('is different for each fleet', () => {
    const secret = newTicketSecret(0);
    const made = ['a', 'b', ''].map((fleet) => Buffer.from(secretOfFleet(secret, fleet).bytes).toString('hex'));
    expect(new Set([...made, Buffer.from(secret.bytes).toString('hex')]).size).toBe(4);
    expect(Buffer.from(secretOfFleet(secret, 'a').bytes).toString('hex')).toBe(made[0]);
  });

  it('does not revert when the clock is set back, and the previous secret is wiped', () => {
    const secrets = new TicketSecrets(newTicketSecret(0));
    const first = secrets.at(0);
    const later = secrets.at(ticketEpochMs);
    expect(secrets.at(0)).toBe(later);
    expect([...first.bytes].every((byte) => byte === 0)).toBe(true);
  });
});
