import { describe, expect, it } from 'vitest';
import { randomOf } from '#test/support/random.ts';
import { managerKind, readManager } from './resources/manager.ts';
import { allowsEarlyAttempt, failureAfter, issuerOf, nextAttempt, withEarlyAttempt } from './schedule.ts';

const day = 86_400_000;
const specOf = (more = {}) => managerKind.schema.parse({ email: 'a@b.test', ...more });

describe('a certificate', () => {
  it.each([
    [90, {}, {}, 60],
    [6, {}, {}, 3],
    [6, { renewBefore: '720h' }, {}, 3],
    [90, { renewBefore: '960h' }, {}, 50],
    [90, {}, { suggestedAt: 70 * day }, 70],
    [90, {}, { suggestedAt: 100 * day }, 81],
    [90, {}, { suggestedAt: -day }, 1 / 24],
    [90, {}, { issuer: 'another' }, 0],
  ])('of %i days with %j and %j is renewed on day %d', (days, fields, more, expected) => {
    const spec = specOf(fields);
    const issued = {
      certificate: '',
      key: '',
      issuer: issuerOf(spec),
      at: 0,
      askAt: 0,
      notBefore: 0,
      notAfter: days * day,
      ...more,
    };
    expect(nextAttempt({ version: 1, name: 'a.test', issued }, { spec, settings: '' }) / day).toBeCloseTo(expected);
  });
});

describe('a name that the CA refuses', () => {
  const failed = { message: '', isRefusal: true, retryAfter: null, hasAlternative: true };
  const record = { version: 1, name: 'a.test' } as const;
  const config = { spec: specOf(), settings: 'old' };

  it('is tried at most five times in any hour', () => {
    let failure = failureAfter(record, failed, config, 0);
    const times = [0];
    while (times.length < 20) {
      times.push(failure.retryAt);
      failure = failureAfter({ ...record, failure }, failed, config, failure.retryAt);
    }
    expect(Math.min(...times.slice(5).map((time, index) => time - (times[index] ?? 0)))).toBeGreaterThan(day / 24);
  });

  /** The minutes of all attempts in a month, of which each is refused. */
  function attemptsWith(isReached: () => boolean, hasAlternative: boolean): number[] {
    const refusal = { ...failed, hasAlternative };
    let failure = failureAfter(record, refusal, config, 0);
    const minutes = [0];
    for (let now = 0; now < 30 * day; now += 60_000) {
      if (allowsEarlyAttempt({ ...record, failure }, config, now) && isReached())
        failure = withEarlyAttempt(failure, now);
      if (failure.retryAt > now) continue;
      minutes.push(now / 60_000);
      failure = failureAfter({ ...record, failure }, refusal, config, now);
    }
    return minutes;
  }

  it.each([1, 0.2, 0.03, 0.01])(
    'keeps its regular attempts and the limits, if a share of %d of probes is wrong',
    (share) => {
      for (let seed = 0; seed < 6; seed++) {
        const random = randomOf(seed);
        const regular = attemptsWith(() => false, seed % 2 === 0);
        const all = attemptsWith(() => random() < share, seed % 2 === 0);
        expect(regular.filter((minute) => !all.includes(minute))).toEqual([]);
        expect(all.length - regular.length).toBe(10);
        expect(Math.min(...all.slice(5).map((minute, index) => minute - (all[index] ?? 0)))).toBeGreaterThan(60);
      }
    },
  );

  it("lets no probe end the CA's Retry-After", () => {
    const failure = failureAfter(record, { ...failed, retryAfter: day }, config, 0);
    expect(allowsEarlyAttempt({ ...record, failure }, config, 1)).toBe(false);
  });

  const otherCa = { directoryURL: 'https://other.test/dir' };
  it.each([
    [null, {}, 0],
    [day, { profile: 'shortlived' }, day],
    [day, otherCa, 0],
    [day, { externalAccount: { keyID: 'other', hmacKey: 'a2V5' } }, 0],
  ])('with Retry-After %s and the edit %j is tried again at %i', (retryAfter, edit, expected) => {
    const failure = failureAfter(record, { ...failed, hasAlternative: false, retryAfter }, config, 0);
    expect(nextAttempt({ ...record, failure }, { spec: specOf(edit), settings: 'new' })).toBe(expected);
  });

  it('keeps a backoff that version 0.3 has stored, until the CA changes', () => {
    const failure = { message: '', refusals: 0, outages: 1, retryAt: day };
    const stored = { ...record, failure, order: { issuer: issuerOf(config.spec), key: '' } };
    expect([{}, otherCa].map((edit) => nextAttempt(stored, { ...config, spec: specOf(edit) }))).toEqual([day, 0]);
  });
});

it("refuses Easegress's DNS providers by name, and suggests cert-manager", () => {
  const domains = [{ name: '*.a.test', dnsProvider: { name: 'cloudflare', zone: 'a.test', apiToken: 'secret' } }];
  expect(readManager({ email: 'a@b.test', domains })).toMatchObject({
    value: null,
    findings: [{ message: expect.stringMatching(/cloudflare.*cert-manager/) }],
  });
});
