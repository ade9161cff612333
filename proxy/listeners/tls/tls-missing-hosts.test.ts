import { describe, expect, it } from 'vitest';
import { certificateContent, testAuthority } from '#test/support/fixtures/tls.ts';
import { MissingHosts } from './tls-missing-hosts.ts';

const hour = 3_600_000;

describe('hosts without a certificate', () => {
  const served = { name: 'default', content: certificateContent(testAuthority('any').server('a.test', '*.b.test')) };
  const open = () => {
    let now = Date.now();
    const missing = new MissingHosts(() => now);
    return {
      isNews: (host: string, isServed = true) => missing.isNews({ host, served, isServed: () => isServed }),
      wait: (ms: number) => void (now += ms),
    };
  };

  it('are reported once an hour', () => {
    const { isNews, wait } = open();
    expect([isNews('c.test'), isNews('c.test'), isNews('d.test')]).toEqual([true, false, true]);
    wait(hour - 1);
    expect(isNews('c.test')).toBe(false);
    wait(1);
    expect([isNews('c.test'), isNews('c.test')]).toEqual([true, false]);
  });

  it.each([
    ['that the default certificate is for', 'x.b.test', true],
    ['that nobody serves', 'c.test', false],
    ['that are no names of hosts', 'c.test\n\u001b[31m', true],
  ])('do not include hosts %s', (_, host, isServed) => {
    expect(open().isNews(host, isServed)).toBe(false);
  });

  it('are reported up to a limit, whatever names clients invent', () => {
    const { isNews, wait } = open();
    const reported = Array.from({ length: 1000 }, (_, i) => isNews(`${i}.test`)).filter(Boolean);
    expect(reported.length).toBe(256);
    wait(hour);
    expect(isNews('999.test')).toBe(true);
  });
});
