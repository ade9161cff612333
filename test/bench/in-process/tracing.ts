// The CPU that tracing costs per request in this process: the headers, the sampling decision, and for sampled requests
// the spans with their OTLP export to a server in this process. The result is the minimum of several batches, because
// the machine is noisy, minus that of the same loop without tracing.

import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import type { TracingContent } from '#proxy/common/contract/units/tracing.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { Tracing } from '#proxy/telemetry/tracing/tracing.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { serveLocally } from '#test/support/servers/spans.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { type Figure, type Limit, type PlainCost, shareOf } from '../figures.ts';

interface Setup {
  readonly title: string;
  readonly settings: TracingContent | null;
  /** In percent of a plain request. */
  readonly target?: Limit;
}

const setups: readonly Setup[] = [
  { title: 'tracing, 1 % sampled', settings: { sampleRate: 0.01 }, target: { guard: 3.1 } },
  { title: 'tracing, all sampled', settings: { sampleRate: 1 } },
];

const batches = 10;
/** Requests between two turns of the event loop. */
const perTurn = 50;
const names = ['Host', 'User-Agent', 'Accept', 'Accept-Encoding', 'Accept-Language', 'Cookie', 'Referer', 'Origin'];
const values = names.map((name) => `value of ${name}`);
const match = { owner: null, path: null };

export async function measureTracing(plain: PlainCost): Promise<Figure[]> {
  using collector = await serveLocally((request, response) => request.resume().on('end', () => response.end()));
  const figures: Figure[] = [];
  for (const setup of setups) {
    figures.push(shareOf(setup.title, await costOf(setup, `http://127.0.0.1:${collector.port}`), plain, setup.target));
  }
  return figures;
}

async function costOf(setup: Setup, url: string): Promise<number> {
  const { settings } = setup;
  const spans = { sent: 0, dropped: 0 };
  const collectors = [{ protocol: 'http/protobuf', url, headers: {}, gzip: false } as const];
  const tracing = new Tracing(
    settings === null ? undefined : { ...settings, collectors, tracesAll: true, instance: 'bench' },
    {
      outbound: new Outbound(allowAll),
      log: logTo(() => undefined),
      counted(sent, dropped) {
        spans.sent += sent;
        spans.dropped += dropped;
      },
    },
  );
  let [bare, traced] = [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY];
  for (let round = 0; round < batches; round++) {
    bare = Math.min(bare, await microsOf(setup, null));
    traced = Math.min(traced, await microsOf(setup, tracing));
  }
  await tracing.close();
  if (spans.dropped > 0 || spans.sent > 0 !== (settings !== null)) {
    throw new Error(
      `${setup.title}: ${spans.sent} spans were sent and ${spans.dropped} dropped, so the cost would be wrong`,
    );
  }
  return Math.max(0, traced - bare);
}

/** Makes the calls that the request path and a Proxy filter make. */
async function microsOf({ settings }: Setup, tracing: Tracing | null): Promise<number> {
  const requests = settings?.sampleRate === 1 ? 2000 : 100_000;
  const record = requestTo('site');
  const { method, target, upstreams, traces } = record;
  const [note, steps] = [upstreams[0], traces[0]?.steps ?? []];
  const before = process.cpuUsage();
  for (let n = 0; n < requests; n++) {
    const headers = new HeaderList([...names], [...values]);
    // Makes the lists grow, as the forwarding headers do.
    headers.append('X-Forwarded-For', '192.0.2.1');
    record.requestHeaders = headers;
    const trace = tracing?.begin(headers, match) ?? null;
    if (trace !== null) {
      const spanId = trace.passOn(headers);
      if (trace.mayBeKept && note !== undefined) {
        trace.attempted({ note, spanId, spanName: '', method, target, endedAt: performance.now(), steps, step: 0 });
      }
      tracing?.end(trace, record);
    }
    if (n % perTurn === 0) await nextTurn();
  }
  await sleep(20);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / requests;
}
