import { describe, expect, it } from 'vitest';
import { ledgerData, podPorts, portsOf, quarantineMs, readLedger, settle } from './port-ledger.ts';
import type { Demand, Holding, Ledger, Settled } from './port-ledger.ts';

const [shop, blog] = ['Gateway/shop/web', 'Gateway/blog/web'];
const range = (first: number, count: number): number[] => Array.from({ length: count }, (_, index) => first + index);

function step(ledger: Ledger, wanted: Record<string, number[]>, more: Partial<Demand> = {}): Settled {
  const ports = new Map(Object.entries(wanted).map(([key, each]) => [key, { ports: each }]));
  // Each step starts from the stored form, as a new leader does.
  return settle(readLedger(ledgerData(ledger)), { wanted: ports, present: new Map(), now: 0, ...more });
}

const targetOf = ({ ledger }: Settled, gateway: string): number | undefined =>
  portsOf(ledger, gateway, [80])[0]?.targetPort;

/** All ports but the first were freed at time 1. */
const crowded = (first: Holding): Ledger =>
  new Map(
    range(podPorts.first, 2000).map((port) => [
      port,
      port === podPorts.first ? first : { gateway: `Gateway/n${port}/a`, port: 80, freedAt: 1 },
    ]),
  );

describe('the port ledger', () => {
  it('gives the same listener port of two Gateways different ports, and keeps them', () => {
    const first = step(new Map(), { [shop]: [80, 80], [blog]: [80] });
    expect(ledgerData(first.ledger)).toEqual({ 20_000: `${shop}:80`, 20_001: `${blog}:80` });
    expect(step(first.ledger, { [blog]: [80], [shop]: [80] }).ledger).toEqual(first.ledger);
  });

  it('gives a freed port back to its Gateway at once, and an unused one to any other', () => {
    const freed = step(step(new Map(), { [shop]: [80] }).ledger, {}).ledger;
    expect(targetOf(step(freed, { [shop]: [80] }), shop)).toBe(20_000);
    expect(targetOf(step(freed, { [blog]: [80] }, { now: 10 * quarantineMs }), blog)).toBe(20_001);
  });

  it('refuses a Gateway rather than shorten a quarantine', () => {
    const ledger = crowded({ gateway: shop, port: 80, freedAt: 0 });
    expect(step(ledger, { [blog]: [80] }, { now: quarantineMs - 1 }).starved.get(blog)).toContain('all 2000 ports');
    expect(targetOf(step(ledger, { [blog]: [80] }, { now: 2 * quarantineMs }), blog)).toBe(20_000);
  });

  it('does not free a port while a Service still leads to it', () => {
    const present = new Map([[shop, { ports: [{ port: 80, targetPort: 20_000 }] }]]);
    const ledger = crowded({ gateway: shop, port: 80, freedAt: 0 });
    const settled = step(ledger, { [blog]: [80] }, { present, now: 2 * quarantineMs });
    expect([targetOf(settled, shop), targetOf(settled, blog)]).toEqual([20_000, 20_001]);
  });

  it("is restored from the Services, but an edited Service cannot take another Gateway's port", () => {
    const present = new Map([[shop, { ports: [{ port: 80, targetPort: 20_000 }] }]]);
    const both = { [blog]: [80], [shop]: [80] };
    expect(targetOf(step(new Map(), both, { present }), shop)).toBe(20_000);
    expect(targetOf(step(step(new Map(), both).ledger, both, { present }), shop)).toBe(20_001);
  });

  it('counts recently freed ports against the limit of a namespace, and still serves other namespaces', () => {
    const churned = step(step(new Map(), { 'Gateway/shop/old': range(1, 256) }).ledger, {}).ledger;
    const settled = step(churned, { [shop]: [80], [blog]: [80] });
    expect([...settled.starved]).toEqual([[shop, expect.stringContaining('namespace shop already use 256 ports')]]);
    expect(targetOf(settled, blog)).toBe(20_256);
    expect(step(churned, { [shop]: [80] }, { now: quarantineMs }).starved.size).toBe(0);
  });

  it('quarantines a port with an unreadable entry', () => {
    expect(step(readLedger({ 20_000: '?', note: 'x' }), {}, { now: 5 }).ledger.get(20_000)?.freedAt).toBe(5);
  });
});
