import { describe, expect, it } from 'vitest';
import { managerKind, readManager } from './resources/manager.ts';
import { failureAfter, issuerOf, nextAttempt } from './schedule.ts';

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
    expect(nextAttempt({ version: 1, name: 'a.test', issued }, spec, '') / day).toBeCloseTo(expected);
  });
});

describe('a name that the CA refuses', () => {
  const setback = { message: '', isRefusal: true, retryAfter: null, hasAlternative: true };

  it('is tried at most five times in any hour', () => {
    let failure = failureAfter(undefined, setback, 'a', 0);
    const times = [0];
    while (times.length < 20) {
      times.push(failure.retryAt);
      failure = failureAfter(failure, setback, 'a', failure.retryAt);
    }
    expect(Math.min(...times.slice(5).map((time, index) => time - (times[index] ?? 0)))).toBeGreaterThan(day / 24);
  });

  it('is tried again after an edit of the manager, unless the CA has set the time', () => {
    const after = (retryAfter: number | null) => {
      const failure = failureAfter(undefined, { ...setback, hasAlternative: false, retryAfter }, 'old', 0);
      return nextAttempt({ version: 1, name: 'a.test', failure }, specOf(), 'new');
    };
    expect([after(null), after(day)]).toEqual([0, day]);
  });
});

it("refuses Easegress's DNS providers by name, and names the way through cert-manager", () => {
  const domains = [{ name: '*.a.test', dnsProvider: { name: 'cloudflare', zone: 'a.test', apiToken: 'secret' } }];
  expect(readManager({ email: 'a@b.test', domains })).toMatchObject({
    value: null,
    findings: [{ message: expect.stringMatching(/cloudflare.*cert-manager/) }],
  });
});
