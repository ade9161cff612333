import { describe, expect, it } from 'vitest';
import { type OpenTunnel, Tunnels } from './tunnels.ts';

/** A clock that the test advances. */
class Time {
  now = 1;
  private timers: { at: number; fn: () => void }[] = [];

  readonly timer = (ms: number, fn: () => void): (() => void) => {
    this.timers.push({ at: this.now + ms, fn });
    return () => undefined;
  };

  get waiting(): number {
    return this.timers.length;
  }

  pass(ms: number): void {
    const end = this.now + ms;
    for (;;) {
      const next = this.timers.filter(({ at }) => at <= end).toSorted((a, b) => a.at - b.at)[0];
      if (next === undefined) break;
      this.timers.splice(this.timers.indexOf(next), 1);
      this.now = next.at;
      next.fn();
    }
    this.now = end;
  }
}

interface Probe extends OpenTunnel {
  routed: boolean;
  asked: number;
  ended: number;
}

function probe(tunnels: Tunnels): Probe {
  const tunnel: Probe = {
    unroutedAt: 0,
    routed: true,
    asked: 0,
    ended: 0,
    isRouted() {
      this.asked++;
      return this.routed;
    },
    end() {
      this.ended++;
      tunnels.remove(this);
    },
  };
  tunnels.add(tunnel);
  return tunnel;
}

function start(): { time: Time; tunnels: Tunnels } {
  const time = new Time();
  return { time, tunnels: new Tunnels({ drainMs: 30_000, timer: time.timer, now: () => time.now }) };
}

describe('tunnels', () => {
  it('are closed after the grace period when their route is removed, while others stay open', () => {
    const { time, tunnels } = start();
    const [gone, kept] = [probe(tunnels), probe(tunnels)];
    gone.routed = false;
    tunnels.routesChanged();
    time.pass(30_000);
    expect(gone.ended).toBe(0);
    time.pass(1_000);
    expect([gone.ended, kept.ended, tunnels.size]).toEqual([1, 0, 1]);
    expect(time.waiting).toBe(0);
  });

  it('stay open when the route comes back in time, and get the full grace period when it is removed again', () => {
    const { time, tunnels } = start();
    const tunnel = probe(tunnels);
    tunnel.routed = false;
    tunnels.routesChanged();
    time.pass(20_000);
    tunnel.routed = true;
    tunnels.routesChanged();
    time.pass(60_000);
    expect(tunnel.ended).toBe(0);
    tunnel.routed = false;
    tunnels.routesChanged();
    time.pass(29_000);
    expect(tunnel.ended).toBe(0);
    time.pass(3_000);
    expect(tunnel.ended).toBe(1);
  });

  it('are checked at most once a second, however often routes change', () => {
    const { time, tunnels } = start();
    const tunnel = probe(tunnels);
    for (let change = 0; change < 500; change++) {
      tunnels.routesChanged();
      time.pass(10);
    }
    expect(tunnel.asked).toBeLessThanOrEqual(5);
  });

  it('cost nothing while there are none', () => {
    const { time, tunnels } = start();
    tunnels.routesChanged();
    expect(time.waiting).toBe(0);
  });
});
