import { mkdtempDisposable, readFile, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { logTo } from '#proxy/common/process/log.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { type ConfigFreshness, keepMs, openFreshness } from './freshness.ts';

class World {
  readonly clock = new FakeClock();
  readonly lines: string[] = [];

  start(dir: string): Promise<ConfigFreshness> {
    return openFreshness({
      dir,
      wallClock: () => this.clock.now(),
      timer: (ms, run) => this.clock.timer(ms, run),
      log: logTo((_level, fields, message) => void this.lines.push(`${message} ${String(fields['asOf'])}`)),
    });
  }
}

const folder = () => mkdtempDisposable(join(tmpdir(), 'easegress-fresh-'));

describe('the staleness of what a proxy serves', () => {
  it('is zero while in sync with an operator, then the time since, and unknown before the first sync', async () => {
    const world = new World();
    await using fresh = await world.start('');
    expect([fresh.age, fresh.asOf]).toEqual([null, null]);
    fresh.step(true);
    world.clock.advance(50_000);
    expect(fresh.age).toBe(0);
    fresh.step(false);
    fresh.step(false);
    world.clock.advance(100_000);
    expect(fresh.age).toBe(100);
  });

  it('keeps growing after a restart from disk without an operator', async () => {
    await using dir = await folder();
    const world = new World();
    world.clock.advance(1_000_000);
    {
      await using fresh = await world.start(dir.path);
      fresh.step(true);
      world.clock.advance(10_000);
    }
    world.clock.advance(3_600_000);
    await using again = await world.start(dir.path);
    expect(again.age).toBe(3_600);
    expect(world.lines).toEqual([
      'time at which an operator last confirmed the units on disk 1970-01-01T00:16:51.000Z',
    ]);
    expect((await stat(join(dir.path, 'units.as-of'))).mode & 0o777).toBe(0o600);
  });

  it('is written once a minute, so a killed proxy overstates it by at most a minute', async () => {
    await using dir = await folder();
    const world = new World();
    await using killed = await world.start(dir.path);
    killed.step(true);
    world.clock.advance(10 * keepMs);
    const earliest = world.clock.now() - keepMs;
    // The proxy dies here without a shutdown, so only what has been written so far counts.
    const written = await vi.waitFor(async () => {
      const time = Date.parse((await readFile(join(dir.path, 'units.as-of'), 'utf8')).trim());
      expect(time).toBeGreaterThanOrEqual(earliest);
      return time;
    }, 20_000);
    const restarted = new World();
    restarted.clock.advance(20 * keepMs);
    await using again = await restarted.start(dir.path);
    expect(again.asOf).toBeOneOf([written, earliest + keepMs]);
  });

  it('is unknown when the file cannot be read', async () => {
    await using dir = await folder();
    await writeFile(join(dir.path, 'units.as-of'), 'yesterday');
    await using fresh = await new World().start(dir.path);
    expect(fresh.age).toBeNull();
    expect(await readFile(join(dir.path, 'units.as-of'), 'utf8')).toBe('yesterday');
  });
});
