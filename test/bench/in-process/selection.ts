// The CPU needed to select one of five servers and evaluate its response. It uses no sockets, whose noise would hide
// the result.

import type { UpstreamContent } from '#proxy/common/contract/units/units.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { Concurrency } from '#proxy/upstream/resilience/concurrency.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { makeRequest } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';

const batch = 50_000;
const batches = 12;

const content: Partial<UpstreamContent> = {
  selection: { policy: 'leastRequest', key: [] },
  outliers: { failures: 5, baseMs: 30_000, maxMs: 300_000, maxPercent: 50, codes: [] },
};

/** Microseconds for `leastRequest` among busy servers, outlier detection and a concurrency limit together. */
export function measureSelection(): number {
  using upstreams = new TestUpstreams();
  const { selector } = upstreams.create(
    upstreamContentOf({ servers: [1, 2, 3, 4, 5].map((port) => ({ port })), content }),
  );
  if (selector === null) throw new Error('the pool has no selector');
  for (const target of selector.usable) target.load = { active: 3 };
  const concurrency = new Concurrency('bench');
  const request = makeRequest();
  const head = { status: 200, reason: '', headers: HeaderList.of(['Content-Type', 'text/plain'], ['Server', 'a']) };
  const micros = Array.from({ length: batches }, () => {
    const began = process.cpuUsage();
    for (let i = 0; i < batch; i++) {
      const target = selector.pick(request);
      if (target === null || !concurrency.acquire(1)) throw new Error('a request was refused');
      selector.responded({ target, endpoint: target.id }, request, head);
      concurrency.release();
    }
    const { user, system } = process.cpuUsage(began);
    return (user + system) / batch;
  });
  return Math.min(...micros);
}
