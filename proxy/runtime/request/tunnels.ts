// The tunnels of a data thread. Tunnels survive configuration changes, because they only hold their two sockets. If a
// route is removed, its tunnels are closed after a while. They are checked after route changes, at most once a second.

import type { Timer } from '#proxy/common/process/clock.ts';

/** An open tunnel. Only Tunnels reads and writes `unroutedAt`. */
export interface OpenTunnel {
  /** When its route was removed, or 0. */
  unroutedAt: number;
  /** Whether its request would still be routed. */
  isRouted(): boolean;
  end(): void;
}

export interface TunnelsDeps {
  /** Milliseconds until a tunnel without a route is closed. */
  readonly drainMs: number;
  readonly timer: Timer;
  now(): number;
}

/** Minimum interval between checks, in milliseconds. */
const minCheckMs = 1000;

export class Tunnels {
  private readonly deps: TunnelsDeps;
  private readonly open = new Set<OpenTunnel>();
  private armed = false;

  constructor(deps: TunnelsDeps) {
    this.deps = deps;
  }

  get size(): number {
    return this.open.size;
  }

  add(tunnel: OpenTunnel): void {
    this.open.add(tunnel);
  }

  remove(tunnel: OpenTunnel): void {
    this.open.delete(tunnel);
  }

  /** Must be called after routes change. */
  routesChanged(): void {
    if (this.open.size > 0) this.checkIn(Math.min(minCheckMs, this.deps.drainMs));
  }

  private checkIn(ms: number): void {
    if (this.armed) return;
    this.armed = true;
    this.deps.timer(ms, () => {
      this.armed = false;
      this.check();
    });
  }

  private check(): void {
    const { drainMs } = this.deps;
    const now = this.deps.now();
    let next = Number.POSITIVE_INFINITY;
    for (const tunnel of this.open) {
      if (tunnel.isRouted()) {
        tunnel.unroutedAt = 0;
        continue;
      }
      if (tunnel.unroutedAt === 0) tunnel.unroutedAt = now;
      const left = tunnel.unroutedAt + drainMs - now;
      if (left <= 0) tunnel.end();
      else next = Math.min(next, left);
    }
    if (next !== Number.POSITIVE_INFINITY) this.checkIn(Math.max(next, Math.min(minCheckMs, drainMs)));
  }
}
