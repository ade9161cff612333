import { X509Certificate } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { createAuthority } from '#proxy/common/primitives/crypto/certificate.ts';
import { bundleOf, renewBeforeMs, turned, type KeyRing, type RingFacts } from './key-ring.ts';

const day = 86_400_000;
const start = Date.UTC(2030, 0, 1);
const overlapMs = 600_000;

function authority(from = start) {
  return createAuthority('test', { from: new Date(from), to: new Date(from + 3650 * day) });
}

const facts: RingFacts = {
  now: start,
  announced: '',
  asked: false,
  remembered: null,
  overlapMs,
  create: authority,
};

function alone(issuing = authority()): KeyRing {
  return { issuing, next: null, nextFrom: null, former: '', formerUntil: 0 };
}

function certificates({ issuing, next, former }: KeyRing): string[] {
  return [issuing.certificate, next?.certificate ?? '', former].filter((text) => text !== '');
}

describe('a CA without a rotation request', () => {
  it('is created once, and stays the same until it nears expiry', () => {
    const made = turned(null, facts);
    expect(certificates(made)).toEqual([made.issuing.certificate]);
    const end = new X509Certificate(made.issuing.certificate).validToDate.getTime();
    expect(turned(made, { ...facts, now: end - renewBeforeMs - day })).toBe(made);
    expect(turned(made, { ...facts, now: end - renewBeforeMs }).next).not.toBe(null);
  });

  it('is replaced at once if it has expired, because no client trusts it any more', () => {
    const ended = alone();
    const made = turned(ended, { ...facts, now: start + 3651 * day });
    expect(made.issuing).not.toBe(ended.issuing);
    expect(certificates(made)).toEqual([made.issuing.certificate]);
  });
});

describe('the rotation of a CA', () => {
  it('lets the next CA issue only ten minutes after it was announced to proxies, and trusts the old CA for as long', () => {
    const ring = alone();
    const old = ring.issuing;
    const asked = turned(ring, { ...facts, asked: true });
    expect(asked.issuing).toBe(old);
    expect(asked.nextFrom).toBe(null);
    // It does not issue until it is announced, however long that takes, because proxies would not know it.
    expect(turned(asked, { ...facts, now: start + day, announced: old.certificate })).toBe(asked);

    const reported = turned(asked, { ...facts, announced: bundleOf(asked) });
    expect(reported.nextFrom).toBe(start + overlapMs);
    expect(turned(reported, { ...facts, now: start + overlapMs - 1 })).toBe(reported);
    expect(bundleOf(reported)).toBe(bundleOf(asked));

    const issuing = turned(reported, { ...facts, now: start + overlapMs });
    expect(issuing.issuing).toBe(asked.next);
    expect(certificates(issuing)).toEqual([asked.next?.certificate, old.certificate]);
    expect(turned(issuing, { ...facts, now: start + 2 * overlapMs - 1 })).toBe(issuing);
    const done = turned(issuing, { ...facts, now: start + 2 * overlapMs });
    expect(certificates(done)).toEqual([asked.next?.certificate]);
    expect(turned(done, { ...facts, now: start + 2 * overlapMs })).toBe(done);
  });

  it('works the same way if the Secret was deleted while replicas still have the CA', () => {
    const remembered = authority();
    const made = turned(null, { ...facts, remembered });
    expect(made.issuing).toBe(remembered);
    expect(made.next).not.toBe(null);
    expect(made.nextFrom).toBe(null);
  });

  it('waits until the previous rotation is complete', () => {
    const ring = { ...alone(), former: authority().certificate, formerUntil: start + 1 };
    expect(turned(ring, { ...facts, asked: true })).toBe(ring);
    const free = turned(ring, { ...facts, asked: true, now: start + 1 });
    expect(turned(free, { ...facts, asked: true, now: start + 1 }).next).not.toBe(null);
  });
});
