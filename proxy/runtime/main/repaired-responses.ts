// Reports the servers whose malformed responses were repaired and served. Each server gets a counter, and at most one
// log line an hour.

import { LRUCache } from 'lru-cache';
import type { Log } from '#proxy/common/process/log.ts';
import type { Sample } from '#proxy/common/process/metrics/metrics.ts';
import { labelOf } from '#proxy/telemetry/metrics/series-names.ts';
import { maxFailingServers, type ServerFailures } from '#proxy/upstream/health/failure-tally.ts';
import { Throttle } from '#proxy/common/primitives/throttle.ts';

const hourMs = 3_600_000;

interface Server {
  readonly labels: { readonly upstream: string; readonly endpoint: string };
  count: number;
  repairedAt: number;
  readonly logThrottle: Throttle;
}

export class RepairedResponses {
  private readonly log: Log;
  private readonly servers = new LRUCache<string, Server>({ max: maxFailingServers });

  constructor(log: Log) {
    this.log = log;
  }

  add(reports: readonly ServerFailures[], now: number): void {
    for (const { upstream, identity = upstream, endpoint, repaired } of reports) {
      if (repaired === undefined) continue;
      const labels = { upstream: labelOf({ kind: 'upstream', name: identity }), endpoint };
      const key = `${labels.upstream} ${endpoint}`;
      const server = this.servers.get(key) ?? { labels, count: 0, repairedAt: now, logThrottle: new Throttle(hourMs) };
      this.servers.set(key, server);
      server.count += repaired.count;
      server.repairedAt = now;
      if (!server.logThrottle.allows(now)) continue;
      this.log.warn(
        { ...labels, reason: repaired.flaw },
        'server sends malformed responses; they are repaired, and their connections are not reused',
      );
    }
  }

  /** A server's series ends an hour after its last repair, because its Pod may be gone. */
  samples(now: number): Sample[] {
    const recent = [...this.servers.values()].filter(({ repairedAt }) => now - repairedAt < hourMs);
    return recent.map(({ labels, count }) => [labels, count]);
  }
}
