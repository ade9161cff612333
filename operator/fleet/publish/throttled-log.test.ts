import { describe, expect, it } from 'vitest';
import { logTo } from '#proxy/common/process/log.ts';
import { ThrottledLog, handshakeReason } from './throttled-log.ts';

function start(maxEntries?: number): { throttledLog: ThrottledLog; lines: object[]; clock: { now: number } } {
  const lines: object[] = [];
  const clock = { now: 0 };
  const log = logTo((_level, fields) => void lines.push(fields));
  return { throttledLog: new ThrottledLog(log, () => clock.now, maxEntries), lines, clock };
}

describe('warnings about unverified clients', () => {
  it('are limited to one line per address and minute, and the next line gives the suppressed count', () => {
    const { throttledLog, lines, clock } = start();
    for (let i = 0; i < 100; i++) throttledLog.warn('192.0.2.1', 'no');
    throttledLog.warn('192.0.2.2', 'no');
    expect(lines).toEqual([{ address: '192.0.2.1' }, { address: '192.0.2.2' }]);
    clock.now = 59_999;
    throttledLog.warn('192.0.2.1', 'no');
    expect(lines).toHaveLength(2);
    clock.now = 60_000;
    throttledLog.warn('192.0.2.1', 'no', { reason: 'x' });
    expect(lines[2]).toEqual({ address: '192.0.2.1', reason: 'x', untold: 100 });
  });

  it('cover a limited number of addresses per minute', () => {
    const { throttledLog, lines, clock } = start(2);
    for (let i = 0; i < 100; i++) throttledLog.warn(`192.0.2.${i}`, 'no');
    expect(lines).toHaveLength(2);
    clock.now = 60_000;
    for (let i = 0; i < 100; i++) throttledLog.warn(`198.51.100.${i}`, 'no');
    expect(lines).toHaveLength(4);
  });

  it('omit an unknown address, and share one line for such clients', () => {
    const { throttledLog, lines } = start();
    for (let i = 0; i < 3; i++) throttledLog.warn('', 'no', { reason: 'x' });
    expect(lines).toEqual([{ reason: 'x' }]);
  });

  it.each([
    [{ code: 'ECONNRESET', message: 'read ECONNRESET' }, 'the peer closed the connection during the handshake'],
    [{ code: 'ERR_SSL_HTTP_REQUEST', message: '80:error:…' }, 'the peer sends plain HTTP to a TLS port'],
    [{ code: 'ERR_SSL_X', reason: 'no shared cipher', message: '80:error:…' }, 'no shared cipher'],
    [{ message: `a\n${'b'.repeat(200)}` }, `a ${'b'.repeat(118)}`],
  ])('state briefly why the TLS handshake failed with %o', (fields, wanted) => {
    expect(handshakeReason(Object.assign(new Error(fields.message), fields))).toBe(wanted);
  });
});
