// Counts the intercepted connections that the statistics of requests do not show: opaque TCP, calls to the address of a
// Pod, and all cleartext from outside the mesh.

import { type Call, maxCallees } from '#proxy/common/contract/reports/mesh-calls.ts';
import type { SidecarSide } from '#proxy/common/contract/sidecar.ts';
import type { Sample } from '#proxy/common/process/metrics/metrics.ts';

/** `unresolved`: no operator has said in time whether the address is in the mesh. */
type Handling = 'encrypted' | 'cleartext' | 'refused' | 'unresolved';

interface Edge {
  readonly call: Call;
  open: number;
  closedAt: number;
}

const shownForMs = 60_000;
const noRequests = { requests: 0, errors: 0, failures: 0, durationMs: 0 };

export class ConnectionTally {
  private readonly totals = { incoming: new Map<Handling, number>(), outgoing: new Map<Handling, number>() };
  private readonly edges = new Map<string, Edge>();

  count(side: SidecarSide, handling: Handling): void {
    this.totals[side].set(handling, (this.totals[side].get(handling) ?? 0) + 1);
  }

  /** Counts a connection to `service`. Call the returned function when it closes; calls() lists it for another minute. */
  open(side: SidecarSide, service: string, handling: 'encrypted' | 'cleartext'): () => void {
    this.count(side, handling);
    const key = `${side} ${service} ${handling}`;
    if (this.edges.size >= maxCallees && !this.edges.has(key)) return () => {};
    const call: Call = { ...noRequests, to: service, relayed: side === 'incoming' ? 'fromOutside' : handling };
    const edge = this.edges.getOrInsertComputed(key, () => ({ call, open: 0, closedAt: 0 }));
    edge.open++;
    return () => {
      edge.open--;
      edge.closedAt = performance.now();
    };
  }

  calls(): Call[] {
    for (const [key, { open, closedAt }] of this.edges) {
      if (open === 0 && performance.now() - closedAt > shownForMs) this.edges.delete(key);
    }
    return Array.from(this.edges.values(), ({ call }) => call);
  }

  samples(): Sample[] {
    return Object.entries(this.totals).flatMap(([direction, counts]) =>
      Array.from(counts, ([handling, count]): Sample => [{ direction, handling }, count]),
    );
  }
}
