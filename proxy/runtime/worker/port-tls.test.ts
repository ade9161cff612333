import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { selfMadeCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { newTicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { pageBytes, SeriesPages } from '#proxy/common/process/metrics/series.ts';
import { PortTls } from './port-tls.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

it('goes on logging failed handshakes and missing certificates after the clock was set back', () => {
  const hourMs = 3_600_000;
  const write = vi.fn<() => void>();
  const port = new PortTls({
    secret: newTicketSecret(),
    selfMade: selfMadeCertificate(Date.now()),
    cells: new SeriesPages(new SharedArrayBuffer(pageBytes)).thread,
    log: logTo(write),
    wallClock: () => Date.now(),
  }).depsOf('listener/default/a', { select: () => null, find: () => null, isServed: () => true });
  const linesAfterFailures = (): number => {
    port.onFailed?.({ reason: 'timeout', detail: '', host: 'a.test', client: '127.0.0.1' });
    port.onDefault?.('a.test', port.selfMade);
    return write.mock.calls.length;
  };
  expect(linesAfterFailures()).toBe(2);
  vi.setSystemTime(Date.now() - 24 * hourMs);
  expect(linesAfterFailures()).toBe(2);
  vi.advanceTimersByTime(hourMs);
  expect(linesAfterFailures()).toBe(4);
});
