import { describe, expect, it } from 'vitest';
import { AddressSlots, createAddressTable, forgetAddresses } from './address-slots.ts';

describe('connections of a client', () => {
  it('are limited across all threads, and released when their thread has ended', () => {
    const table = createAddressTable(2);
    const [first, second] = [new AddressSlots(2, table, 0), new AddressSlots(2, table, 1)];
    expect([first.take('192.0.2.1'), second.take('192.0.2.1'), first.take('192.0.2.1')]).toEqual([true, true, false]);
    expect(second.take('192.0.2.2')).toBe(true);
    second.leave('192.0.2.1');
    expect(first.take('192.0.2.1')).toBe(true);
    expect(second.take('192.0.2.1')).toBe(false);
    forgetAddresses(table, 0);
    expect(second.count('192.0.2.1')).toBe(0);
    expect(second.count('192.0.2.2')).toBe(1);
  });

  it('are counted separately for each scope', () => {
    const all = new AddressSlots(1);
    const port = all.of('a port');
    port.setMax(1);
    expect([all.take('192.0.2.1'), port.take('192.0.2.1'), port.take('192.0.2.1')]).toEqual([true, true, false]);
  });

  it('are never undercounted and rarely overcounted, however many clients there are', () => {
    // The limit exceeds 999 plus what collisions in the table can add. Otherwise one of the 999 connections is
    // occasionally refused.
    const slots = new AddressSlots(2000);
    const clients = Array.from({ length: 20_000 }, (_, n) => `10.${n >> 16}.${(n >> 8) & 255}.${n & 255}`);
    for (const client of clients) slots.take(client);
    for (let i = 0; i < 999; i++) slots.take('192.0.2.1');
    const counts = clients.map((client) => slots.count(client));
    expect(Math.min(...counts)).toBe(1);
    expect(Math.max(...counts)).toBeLessThan(20);
    expect(slots.count('192.0.2.1')).toBeLessThan(1010);
    for (const client of clients) slots.leave(client);
    expect(slots.count('192.0.2.1')).toBe(999);
  });
});
