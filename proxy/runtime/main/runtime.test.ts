import { mkdtemp, rm } from 'node:fs/promises';
import { Server } from 'node:net';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import type { AnyUnit, Unit } from '#proxy/common/contract/units/units.ts';
import { DEFAULT_STORE_LIMITS } from '#proxy/features/mqtt/store/store.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { loadUnits } from '#proxy/runtime/sources/disk.ts';
import type { ApplyResult } from '#proxy/runtime/sources/source.ts';
import { reservePort } from '#test/support/ports.ts';
import { listenerUnit, ruleUnit, upstreamUnit } from '#test/support/fixtures/units.ts';
import { mockPipeline, wire } from '#test/support/fixtures/wire-units.ts';
import { Addresses } from './addresses.ts';
import { RuntimeWorld } from '#test/support/harness/runtime-world.ts';

const log = logTo(() => undefined);
let stateDir = '';
const open: AsyncDisposable[] = [];

beforeEach(async () => {
  stateDir = await mkdtemp(path.join(tmpdir(), 'runtime-'));
});
afterEach(async () => {
  for (const each of open.splice(0).toReversed()) await each[Symbol.asyncDispose]();
  await rm(stateDir, { recursive: true, force: true });
});

async function startWorld(dir = ''): Promise<RuntimeWorld> {
  const world = await RuntimeWorld.start(dir);
  open.push(world.runtime);
  return world;
}

function names(result: ApplyResult): string[] {
  return result.rejected.map(({ unit }) => unit);
}

/** A listener whose port another proxy holds until `free` is called. */
async function occupied(): Promise<{ unit: AnyUnit; port: number; free: () => Promise<void> }> {
  const port = await reservePort();
  const unit = listenerUnit('listener/a', { address: '127.0.0.1', port });
  const other = new Addresses(0);
  expect(await other.claim(unit as Unit<'listener'>)).toEqual({ host: '127.0.0.1', port });
  open.push(other);
  return { unit, port, free: () => other.release(unit.name) };
}

describe('in a cluster, a route that changes while a thread rejects its pipeline', () => {
  const [pipeline, rule] = ['pipeline/shop/a', 'rule/HTTPServer/shop/web/0'];
  const office = { blockByDefault: true, allowIPs: ['192.0.2.0/24'], blockIPs: [] };
  const [restricted, opened] = [
    wire(ruleUnit(rule, [pipeline], { ipFilter: office })),
    wire(ruleUnit(rule, [pipeline])),
  ];
  const apply = (world: RuntimeWorld, ...upserts: WireUnit[]) =>
    world.runtime.apply({ version: '1', upserts, removes: [], clusterRelease: '1' });

  async function closed(): Promise<RuntimeWorld> {
    const world = await startWorld(stateDir);
    await apply(world, mockPipeline(pipeline, 'old'), restricted);
    world.rejects.add(pipeline);
    world.committed.length = 0;
    expect(names(await apply(world, mockPipeline(pipeline, 'new'), opened))).toEqual([pipeline, rule]);
    return world;
  }

  it('is never committed open, and opens together with a version that builds', async () => {
    const world = await closed();
    await apply(world, mockPipeline(pipeline, 'newer'));
    expect(world.committed).toMatchObject([{ name: rule, content: { paths: [{ pipeline: null }] } }]);
    expect(world.runtime.table().entries[rule]).toBe(opened.hash);
    world.rejects.clear();
    expect(names(await apply(world, mockPipeline(pipeline, 'newest')))).toEqual([]);
    expect(world.changes.at(-1)?.upserts).toEqual([mockPipeline(pipeline, 'newest'), opened]);
  });

  it('stays closed over a restart', async () => {
    await closed();
    await open.pop()?.[Symbol.asyncDispose]();
    const world = await startWorld(stateDir);
    world.rejects.add(pipeline);
    expect(names(await apply(world, mockPipeline(pipeline, 'new'), opened))).toEqual([pipeline, rule]);
    expect(world.committed.filter(({ name }) => name === rule)).toMatchObject([
      { content: { paths: [{ pipeline: null }] } },
    ]);
  });
});

describe('a pipeline and its pool', () => {
  const [pipeline, pool, otherPool] = [
    'pipeline/shop/a',
    'upstream/shop/a/proxy/pools[0]',
    'upstream/shop/a/b/proxy/pools[0]',
  ];
  const version = (name: string, timeout: number): WireUnit =>
    name.startsWith('pipeline') ? mockPipeline(name, String(timeout)) : wire(upstreamUnit(name, null, { timeout }));

  it.each([
    [pipeline, pool],
    [pool, pipeline],
  ])('both keep their version until %s is corrected', async (faulty, sound) => {
    const world = await startWorld();
    const edit = async (number: number, ...edited: string[]) =>
      names(
        await world.apply(
          String(number),
          edited.map((name) => version(name, number)),
        ),
      );
    await edit(1, pipeline, pool, 'pipeline/shop/a/b', otherPool);
    world.rejects.add(faulty);
    expect(await edit(2, pipeline, pool, otherPool)).toEqual([faulty, sound].toSorted());
    expect(await edit(3, sound)).toHaveLength(2);
    expect(world.runtime.units.accepted.get(sound)).toEqual(version(sound, 1));
    world.rejects.clear();
    expect(await edit(4, faulty)).toEqual([]);
    expect(world.runtime.units.accepted.get(sound)).toEqual(version(sound, 3));
  });

  it('are both rolled back after a crash, because another thread may have committed them', async () => {
    const world = await startWorld();
    const both = (number: number) => [version(pipeline, number), version(pool, number)];
    await world.apply('1', both(1));
    world.poison = { hash: version(pipeline, 2).hash, phase: 'commit' };
    expect(names(await world.comeBack(world.apply('2', both(2))))).toEqual([pipeline, pool]);
    expect(world.changes.at(-1)?.upserts).toEqual(both(1));
  });
});

describe('a change', () => {
  it('sends the threads only what is new', async () => {
    const world = await startWorld();
    await world.apply('1', [mockPipeline('a', '1'), mockPipeline('b', '1')]);
    await world.apply('2', [mockPipeline('a', '1'), mockPipeline('b', '2')], ['never-there']);
    expect(world.changes[1]).toEqual({ version: '2', upserts: [mockPipeline('b', '2')], removes: [] });
    await world.apply('3', [mockPipeline('a', '1')]);
    expect(world.changes.length).toBe(2);
    expect(world.runtime.table().version).toBe('3');
  });

  it('is merged with others that arrive while a change is being applied', async () => {
    const world = await startWorld();
    let release: () => void = () => undefined;
    world.onPrepare = () => new Promise((resolve) => (release = resolve));
    const first = world.apply('1', [mockPipeline('a', '1')]);
    while (world.changes.length < 1) await new Promise((resolve) => setImmediate(resolve));
    const rest = [
      world.apply('2', [mockPipeline('b', '2'), mockPipeline('c', '2')]),
      world.apply('3', [mockPipeline('b', '3')], ['a']),
      world.apply('4', [mockPipeline('d', '4')], ['c']),
    ];
    world.onPrepare = () => Promise.resolve();
    release();
    expect((await first).version).toBe('1');
    expect((await Promise.all(rest)).map(({ version }) => version)).toEqual(['4', '4', '4']);
    expect(world.changes[1]).toEqual({
      version: '4',
      upserts: [mockPipeline('b', '3'), mockPipeline('d', '4')],
      removes: ['a'],
    });
    expect(Object.keys(world.runtime.table().entries).toSorted()).toEqual(['b', 'd']);
  });

  it('reports rejections as long as they apply, and puts the offered hash in the table', async () => {
    const world = await startWorld();
    await world.apply('1', [mockPipeline('a', '1')]);
    world.rejects.add('a');
    expect(names(await world.apply('2', [mockPipeline('a', '2'), mockPipeline('b', '2')]))).toEqual(['a']);
    expect(names(await world.apply('3', [mockPipeline('b', '3')]))).toEqual(['a']);
    expect(world.runtime.table().entries['a']).toBe(mockPipeline('a', '2').hash);
    expect(world.runtime.units.accepted.get('a')).toEqual(mockPipeline('a', '1'));
    expect(names(await world.apply('4', [], ['a']))).toEqual([]);
    expect(world.runtime.units.accepted.has('a')).toBe(false);
  });

  it('is tried twice when it crashes a thread, then rejected as a whole', async () => {
    const world = await startWorld();
    await world.apply('1', [mockPipeline('a', '1')]);
    world.onPrepare = async ({ change }) => {
      if (change.version === '2') await world.runtime.threads.kill(0);
      world.clock.advance(1000);
    };
    expect(names(await world.apply('2', [mockPipeline('a', '2')]))).toEqual(['a']);
    expect(world.runtime.units.accepted.get('a')).toEqual(mockPipeline('a', '1'));
  });

  for (const phase of ['prepare', 'commit'] as const) {
    it(`rejects only the unit that crashes a data thread in ${phase}, and the previous units keep running`, async () => {
      const world = await startWorld(stateDir);
      await world.apply('1', [mockPipeline('a', '1'), mockPipeline('b', '1')]);
      const offered = [mockPipeline('a', '2'), mockPipeline('b', '2'), mockPipeline('c', '2')];
      world.poison = { hash: mockPipeline('b', '2').hash, phase };
      expect(names(await world.comeBack(world.apply('2', offered)))).toEqual(['b']);
      expect(world.changes.at(-1)?.upserts).toEqual([offered[0], offered[2], mockPipeline('b', '1')]);
      expect(world.runtime.units.accepted.get('b')).toEqual(mockPipeline('b', '1'));
      await open.pop()?.[Symbol.asyncDispose]();
      const { units } = await loadUnits(stateDir, log);
      expect([...units.values()].map(({ hash }) => hash).toSorted()).toEqual(
        [mockPipeline('a', '2'), mockPipeline('b', '1'), mockPipeline('c', '2')].map(({ hash }) => hash).toSorted(),
      );
    });

    it(`serves from disk without a unit that crashes data threads in ${phase}`, async () => {
      const first = await startWorld(stateDir);
      await first.apply('1', [mockPipeline('a', '1'), mockPipeline('b', '1'), mockPipeline('c', '1')]);
      await open.pop()?.[Symbol.asyncDispose]();
      const world = new RuntimeWorld();
      world.poison = { hash: mockPipeline('b', '1').hash, phase };
      await world.comeBack(world.open(stateDir));
      open.push(world.runtime);
      expect([...world.runtime.units.accepted.names()].toSorted()).toEqual(['a', 'c']);
      expect([...world.runtime.units.rejected.keys()]).toEqual(['b']);
    });
  }

  it('is ignored when the proxy is shutting down', async () => {
    const world = await startWorld();
    await world.apply('1', [mockPipeline('a', '1')]);
    await world.runtime.drain(0, 0);
    expect((await world.apply('2', [mockPipeline('a', '2')])).version).toBe('1');
    expect(world.changes.length).toBe(1);
  });

  it('includes the resolved addresses of its host names', async () => {
    const world = await startWorld();
    world.addresses = { 'a.example': ['192.0.2.1'] };
    const server = { scheme: 'http' as const, port: 80, path: '', weight: -1, keepHost: false, tags: [] };
    const unit = wire(upstreamUnit('upstream/a', null, { servers: [{ ...server, host: 'a.example' }] }));
    await world.apply('1', [unit]);
    expect(world.steps.at(-1)?.resolved).toEqual({ 'a.example': ['192.0.2.1'] });
    world.addresses = { 'a.example': ['192.0.2.2'] };
    world.clock.advance(10_000);
    while (world.posted.length < 2) await new Promise((resolve) => setImmediate(resolve));
    expect(world.posted).toEqual(['resolved a.example', 'resolved a.example']);
  });

  it('drops the counters of a removed unit after five minutes', async () => {
    const world = await startWorld();
    await world.apply('1', [mockPipeline('pipeline/a', '1')]);
    await world.apply('2', [], ['pipeline/a']);
    world.clock.advance(299_000);
    await new Promise((resolve) => setImmediate(() => setImmediate(resolve)));
    expect(world.posted).toEqual([]);
    world.clock.advance(60_000);
    while (world.posted.length === 0) await new Promise((resolve) => setImmediate(resolve));
    expect(world.posted).toEqual(['release pipeline/a']);
  });
});

describe('a listener whose port is in use', () => {
  it('is rejected, leaves the proxy ready, is retried every ten seconds and is reported when it works', async () => {
    const world = await startWorld();
    const { port, free, ...other } = await occupied();
    const unit = wire(other.unit);
    const result = await world.apply('1', [unit, mockPipeline('a', '1')]);
    expect(result.rejected.map((each) => [each.unit, each.diagnostics[0]?.code])).toEqual([
      ['listener/a', 'PortInUse'],
    ]);
    expect(world.runtime.notReady()).toBeNull();
    expect(world.changes[0]?.upserts).toEqual([mockPipeline('a', '1')]);

    world.clock.advance(10_000);
    expect(names(await world.apply('1', []))).toEqual(['listener/a']);

    await free();
    world.clock.advance(10_000);
    while (world.verdicts.length === 0) await new Promise((resolve) => setImmediate(resolve));
    expect(world.verdicts).toEqual([{ version: '1', rejected: [] }]);
    expect(world.runtime.addressOf('listener/a')?.port).toBe(port);
    expect(world.changes.at(-1)?.upserts).toEqual([unit]);
  });
});

describe('a listener that a data thread cannot bind', () => {
  it('leaves its address to others until it is retried', async () => {
    const world = await startWorld();
    const { unit, free } = await occupied();
    await free();
    world.rejects.add(unit.name);
    expect(names(await world.apply('1', [wire(unit)]))).toEqual([unit.name]);
    const other = new Addresses(0);
    open.push(other);
    expect(await other.claim(unit as Unit<'listener'>)).toMatchObject({ host: '127.0.0.1' });
  });
});

describe('a listener for which no descriptor is left', () => {
  it('is the only unit rejected, and is retried', async () => {
    const world = await startWorld();
    const unit = wire(listenerUnit('listener/a', { address: '127.0.0.1', port: await reservePort() }));
    const listen = vi.spyOn(Server.prototype, 'listen').mockImplementation(function (this: Server) {
      const error = Object.assign(new Error('listen EMFILE: too many open files'), { code: 'EMFILE' });
      setImmediate(() => this.emit('error', error));
      return this;
    });
    const result = await world.apply('1', [unit, mockPipeline('a', '1')]).finally(() => listen.mockRestore());
    expect(result.rejected.map((each) => [each.unit, each.diagnostics[0]?.message])).toEqual([
      ['listener/a', expect.stringContaining('EMFILE')],
    ]);
    expect(world.changes[0]?.upserts).toEqual([mockPipeline('a', '1')]);
    world.clock.advance(10_000);
    await expect.poll(() => world.verdicts).toEqual([{ version: '1', rejected: [] }]);
  });
});

describe('a broker with a shared store', () => {
  const waiting = 'waiting for the store of MQTTProxy iot/a';
  const redis = { host: '192.0.2.1', port: 6379, database: 0, tls: false };
  const settings = { anonymous: true, brokerMode: true, maxConnections: 0, maxPacketBytes: 128, retryIntervalMs: 0 };
  const content = { audience: 'default', service: { ...settings, limits: DEFAULT_STORE_LIMITS, pipelines: {}, redis } };
  const broker: WireUnit = { ...mockPipeline('a', '1'), kind: 'broker', name: 'broker/iot/a', content };

  it('keeps a new proxy unready until the store has answered', async () => {
    const world = await startWorld();
    await world.apply('1', [broker]);
    expect(world.runtime.notReady()).toBe(waiting);
    world.awaitsStore = false;
    for (let turn = 0; turn < 10; turn++) {
      world.clock.advance(50);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(world.runtime.notReady()).toBeNull();
  });

  it('delays readiness by ten seconds at most, even with units from disk', async () => {
    const first = await startWorld(stateDir);
    await first.apply('1', [broker]);
    await first.runtime[Symbol.asyncDispose]();
    const second = await startWorld(stateDir);
    second.clock.advance(9999);
    await second.apply('1', []);
    expect(second.runtime.notReady()).toBe(waiting);
    second.clock.advance(1);
    expect(second.runtime.notReady()).toBeNull();
  });

  it('never makes a ready proxy unready', async () => {
    const world = await startWorld();
    await world.apply('1', []);
    await world.apply('2', [broker]);
    expect(world.runtime.notReady()).toBeNull();
  });
});

describe('units on disk', () => {
  it('are served after a restart, and make the proxy ready once no operator has responded for five seconds', async () => {
    const first = await startWorld(stateDir);
    expect(first.runtime.notReady()).toBe('waiting for an operator');
    await first.apply('1', [mockPipeline('a', '1'), mockPipeline('b', '1')]);
    expect(first.runtime.notReady()).toBeNull();
    await first.runtime[Symbol.asyncDispose]();

    const second = await startWorld(stateDir);
    expect(second.changes[0]?.upserts).toEqual([mockPipeline('a', '1'), mockPipeline('b', '1')]);
    expect(second.runtime.table().version).toBe('1');
    expect(second.runtime.notReady()).toBe('waiting for an operator');
    expect(second.runtime.stale).toBe(false);
    second.clock.advance(5000);
    expect(second.runtime.notReady()).toBeNull();
    expect(second.runtime.stale).toBe(true);
    await second.apply('1', []);
    expect(second.runtime.stale).toBe(false);
  });

  it('do not make the proxy ready if there are none', async () => {
    const world = await startWorld(stateDir);
    world.clock.advance(5000);
    expect(world.runtime.notReady()).toBe('no operator has responded, and there are no units on disk');
    await world.apply('0-0', []);
    expect(world.runtime.notReady()).toBeNull();
  });

  it('are the last good units, and have no version while a unit is rejected', async () => {
    const world = await startWorld(stateDir);
    await world.apply('1', [mockPipeline('a', '1')]);
    world.rejects.add('a');
    await world.apply('2', [mockPipeline('a', '2'), mockPipeline('b', '2')]);
    await world.runtime[Symbol.asyncDispose]();
    const { version, units } = await loadUnits(stateDir, log);
    expect(version).toBe('');
    expect([...units.values()]).toEqual([mockPipeline('a', '1'), mockPipeline('b', '2')]);
  });

  it('keep a listener that temporarily cannot be bound', async () => {
    const { unit, free } = await occupied();
    await free();
    const first = await startWorld(stateDir);
    await first.apply('1', [wire(unit)]);
    await first.runtime[Symbol.asyncDispose]();
    const other = new Addresses(0);
    open.push(other);
    await other.claim(unit as Unit<'listener'>);
    const second = await startWorld(stateDir);
    expect(names(await second.apply('1', []))).toEqual(['listener/a']);
    await second.runtime[Symbol.asyncDispose]();
    expect([...(await loadUnits(stateDir, log)).units.keys()]).toEqual(['listener/a']);
  });

  it('belong to one proxy at a time', async () => {
    await startWorld(stateDir);
    await expect(startWorld(stateDir)).rejects.toThrow(`another proxy already uses ${stateDir}`);
  });

  it('include live units', async () => {
    const world = await startWorld(stateDir);
    const unit = { kind: 'endpoints', name: 'endpoints/a', hash: '1', origins: [], content: {} };
    world.runtime.live({ upserts: [unit], removes: [] });
    await world.runtime[Symbol.asyncDispose]();
    expect([...(await loadUnits(stateDir, log)).units.keys()]).toEqual(['endpoints/a']);
  });
});
