import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { reservePort } from '#test/support/ports.ts';
import type { Rejection, WireUnit } from '#proxy/common/contract/messages.ts';
import { Outbound } from '#proxy/common/process/outbound.ts';
import type { Deferred, FilterDefinition, FilterInstance } from '#proxy/pipeline/filter.ts';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { selfMadeCertificate } from '#proxy/common/primitives/crypto/certificate.ts';
import { newTicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { SeriesPages, pageBytes } from '#proxy/common/process/metrics/series.ts';
import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { filters } from '#test/support/fixtures/all-filters.ts';
import { FakeClock } from '#test/support/harness/fake-clock.ts';
import { pipelineText, scriptedFilter, type Life, type Script } from '#test/support/harness/pipeline-deps.ts';
import { listenerUnit, ownerUnit, ruleUnit } from '#test/support/fixtures/units.ts';
import { mockPipeline, wire } from '#test/support/fixtures/wire-units.ts';
import { createDataPlane } from './data-plane.ts';
import { PortTls } from './port-tls.ts';
import { connectionsKey } from '#proxy/runtime/threads/shared-memory.ts';
import type { ServingPlane } from '#proxy/runtime/threads/thread-host.ts';

type CreateArguments = Parameters<FilterDefinition['create']>;

const listener = 'listener/default/a';

/** One data plane with one listener on a real port. The test supplies all other units. */
class World {
  readonly clock = new FakeClock();
  readonly life: Life = [];
  readonly lines: string[] = [];
  readonly scripts: Record<string, Script> = {};
  /** Builds filters of the kind `Slow`. */
  slow: (name: string) => Promise<FilterInstance> = () => Promise.reject(new Error('not stated'));
  /** Resolves with the errors of kinds that cannot be loaded. */
  loading = (): Promise<ReadonlyMap<string, unknown>> => Promise.resolve(new Map());
  closeFeature = (): Promise<void> => Promise.resolve();
  readonly plane: ServingPlane;
  readonly port: number;
  private version = 0;

  private constructor(port: number) {
    this.port = port;
    const { now, timer } = this.clock;
    const script = scriptedFilter(this.scripts, this.life);
    const slow = {
      ...script,
      schema: { ...script.schema, kind: 'Slow' },
      create: (...[, scope]: CreateArguments) => this.slow(scope.name),
    };
    const definitions = new Map<string, FilterDefinition>([
      ['Script', script],
      ['Slow', slow],
    ]);
    const log = logTo((_level, _fields, message) => this.lines.push(message));
    const series = new SeriesPages(new SharedArrayBuffer(pageBytes));
    this.plane = createDataPlane({
      log,
      series,
      features: [() => ({ close: () => this.closeFeature() })],
      upstream: { now, timer, random: () => 0, connectPolicy: allowAll },
      loadFilters: async (kinds) => {
        const failures = await this.loading();
        for (const [kind, definition] of filters) {
          if (kinds.includes(kind) && !failures.has(kind)) definitions.set(kind, definition);
        }
        return failures;
      },
      pipeline: {
        filters: definitions,
        now,
        timer,
        random: () => 0,
        shared: (_key, slots) => ({ words: new Int32Array(slots) }),
        outbound: new Outbound(allowAll),
      },
      port: {
        index: 0,
        reusePort: false,
        observer: { done: () => undefined },
        trustedPeers: new CidrSet([]),
        graceMs: 1000,
        tls: new PortTls({
          secret: newTicketSecret(),
          selfMade: selfMadeCertificate(Date.now()),
          cells: series.thread,
          log,
          wallClock: () => Date.now(),
        }),
        log,
        timer,
      },
    });
  }

  static async open(): Promise<World> {
    return new World(await reservePort());
  }

  prepare(upserts: WireUnit[], removes: string[] = []): Promise<readonly Rejection[]> {
    return this.plane.prepare({
      change: { version: String(++this.version), upserts, removes },
      resolved: {},
      shared: [{ key: connectionsKey + listener, buffer: new SharedArrayBuffer(8) }],
      series: {},
      addresses: upserts.some(({ name }) => name === listener)
        ? { [listener]: { host: '127.0.0.1', port: this.port } }
        : {},
    });
  }

  async apply(upserts: WireUnit[], removes: string[] = [], elsewhere: string[] = []): Promise<readonly Rejection[]> {
    const rejected = await this.prepare(upserts, removes);
    this.plane.commit([...rejected, ...elsewhere.map((unit) => ({ unit, diagnostics: [] }))]);
    return rejected;
  }

  async get(path: string, host = 'a'): Promise<string> {
    const socket = connect({ host: '127.0.0.1', port: this.port });
    socket.end(`GET ${path} HTTP/1.1\r\nHost: ${host}\r\nConnection: close\r\n\r\n`);
    let text = '';
    socket.setEncoding('latin1').on('data', (chunk: string) => (text += chunk));
    await once(socket, 'close');
    const body = text.slice(text.indexOf('\r\n\r\n') + 4);
    return body === '' ? text.slice(9, 12) : body;
  }
}

let world: World;
beforeEach(async () => {
  world = await World.open();
});
afterEach(() => world.plane.drain(0, 0));

const port = (): WireUnit => wire(listenerUnit(listener, { address: '127.0.0.1' }));
const owner = (rules: string[], name = 'owner/a'): WireUnit => wire(ownerUnit(name, listener, { rules }));
const rule = (name: string, pipeline: string, host?: string): WireUnit =>
  wire(ruleUnit(name, [pipeline], host === undefined ? {} : { hosts: [{ kind: 'exact', value: host }] }));

function scripted(name: string, version?: number): WireUnit {
  const spec = version === undefined ? {} : { version };
  return wire({ ...pipelineText({ title: name, filters: [{ name, spec }] }), name: `pipeline/${name}` });
}

/** Makes a unit look as if it came from a newer operator. */
function newer(unit: WireUnit): WireUnit {
  return { ...unit, content: { ...(unit.content as object), fieldOfTomorrow: true } };
}

describe('a kind of filter that is not loaded yet', () => {
  it('rejects only the pipelines that use it if loading fails', async () => {
    world.loading = () => Promise.resolve(new Map([['Mock', new Error('EMFILE')]]));
    const rejected = await world.apply([mockPipeline('pipeline/a', 'one'), scripted('b')]);
    expect(rejected.map(({ unit, diagnostics: [first] }) => [unit, first?.message])).toEqual([
      ['pipeline/a', 'cannot load the code of filter kind Mock: Error: EMFILE; restart the proxy'],
    ]);
  });

  it('builds nothing for a change that was aborted meanwhile', async () => {
    const { promise, resolve } = Promise.withResolvers<ReadonlyMap<string, unknown>>();
    world.loading = () => promise;
    const preparing = world.prepare([mockPipeline('pipeline/a', 'one'), scripted('b')]);
    world.plane.abort();
    resolve(new Map());
    expect(await preparing).toEqual([]);
    expect(world.life).toEqual([]);
  });
});

describe('units that are not understood', () => {
  it('are rejected with the path of the unknown field', async () => {
    const rejected = await world.apply([
      { kind: 'teapot', name: 'teapot/a', hash: '', origins: [], content: {} },
      newer(mockPipeline('pipeline/a', 'x')),
      port(),
    ]);
    expect(rejected.map(({ unit, diagnostics: [first] }) => [unit, first?.code, first?.message])).toEqual([
      ['teapot/a', 'UnsupportedByProxy', 'unit kind teapot is not supported'],
      ['pipeline/a', 'UnsupportedByProxy', expect.stringContaining('fieldOfTomorrow')],
    ]);
    expect(await world.get('/0')).toBe('404');
  });

  it('leave the previous build of a rule in place', async () => {
    const first = rule('rule/a', 'pipeline/a');
    await world.apply([port(), owner(['rule/a']), first, mockPipeline('pipeline/a', 'one')]);
    await world.apply([newer(first), mockPipeline('pipeline/a', 'two')]);
    expect(await world.get('/0')).toBe('two');
  });

  it('close the hosts of a new rule, and no others', async () => {
    await world.apply([
      port(),
      owner(['rule/a', 'rule/b', 'rule/c']),
      newer(rule('rule/a', 'pipeline/a', 'a')),
      rule('rule/b', 'pipeline/a', 'b'),
      rule('rule/c', 'pipeline/a', 'a'),
      mockPipeline('pipeline/a', 'one'),
    ]);
    // rule/c would serve the host, but rule/a precedes it and may have restricted it.
    expect(await world.get('/0', 'a')).toBe('503');
    expect(await world.get('/0', 'b')).toBe('one');
    expect(await world.get('/0', 'c')).toBe('404');
  });
});

describe('a rule that another thread rejects', () => {
  it('is treated as if it had never arrived, even in a new owner', async () => {
    await world.apply([port(), owner(['rule/a']), rule('rule/a', 'pipeline/a'), mockPipeline('pipeline/a', 'one')]);
    const upserts = [owner(['rule/a', 'rule/b']), rule('rule/a', 'pipeline/none'), rule('rule/b', 'pipeline/a', 'b')];
    await world.apply(upserts, [], ['rule/a']);
    expect(await world.get('/0')).toBe('one');
  });

  it('takes effect if only its owner is rejected', async () => {
    await world.apply([port(), owner(['rule/a']), rule('rule/a', 'pipeline/a'), mockPipeline('pipeline/b', 'b')]);
    expect(await world.get('/0')).toBe('503');
    await world.apply([owner([]), rule('rule/a', 'pipeline/b')], [], ['owner/a']);
    expect(await world.get('/0')).toBe('b');
  });
});

describe('units in any order', () => {
  it('are linked to each other whenever they arrive', async () => {
    await world.apply([owner(['rule/a'])]);
    await world.apply([port()]);
    expect(await world.get('/0')).toBe('503');
    await world.apply([rule('rule/a', 'pipeline/a', 'a')]);
    expect(await world.get('/0')).toBe('503');
    expect(await world.get('/0', 'other')).toBe('404');
    await world.apply([mockPipeline('pipeline/a', 'late')]);
    expect(await world.get('/0')).toBe('late');
  });

  it('cause a 503 if they are removed before the units that need them', async () => {
    await world.apply([port(), owner(['rule/a']), rule('rule/a', 'pipeline/a'), mockPipeline('pipeline/a', 'one')]);
    await world.apply([], ['pipeline/a']);
    expect(await world.get('/0')).toBe('503');
    await world.apply([mockPipeline('pipeline/a', 'again')]);
    expect(await world.get('/0')).toBe('again');
    await world.apply([], ['rule/a']);
    expect(await world.get('/0')).toBe('503');
    await world.apply([], ['owner/a']);
    expect(await world.get('/0')).toBe('404');
  });
});

describe('instances', () => {
  it('live until the last request that uses them is done', async () => {
    const waiting: Deferred[] = [];
    world.scripts['s'] = (ctx) => {
      const token = ctx.defer();
      waiting.push(token);
      return token;
    };
    await world.apply([port(), owner(['rule/a']), rule('rule/a', 'pipeline/s'), scripted('s', 1)]);
    const answer = world.get('/0');
    while (waiting.length === 0) await new Promise((resolve) => setImmediate(resolve));
    await world.apply([scripted('s', 2)]);
    expect(world.life).toEqual(['create s@1', 'create s@2', 'inherit s@2']);
    waiting[0]?.complete('');
    await answer;
    expect(world.life.at(-1)).toBe('dispose s@1');
    await world.apply([], ['pipeline/s']);
    expect(world.life.at(-1)).toBe('dispose s@2');
  });

  it('are disposed if their change is aborted or rejected elsewhere', async () => {
    await world.apply([scripted('s', 1)]);
    await world.prepare([scripted('s', 2)]);
    world.plane.abort();
    expect(world.life.filter((event) => event.startsWith('dispose'))).toEqual(['dispose s@2']);
    await world.apply([scripted('s', 3)], [], ['pipeline/s']);
    expect(world.life.at(-1)).toBe('dispose s@3');
  });
});

describe('a port', () => {
  it('holds requests that arrive before the commit', async () => {
    const units = [owner(['rule/a']), rule('rule/a', 'pipeline/a'), mockPipeline('pipeline/a', 'one')];
    await world.prepare([port(), ...units]);
    const answer = world.get('/0');
    // Waits for many turns of the event loop, so that the request has arrived.
    for (let i = 0; i < 200; i++) await new Promise((resolve) => setImmediate(resolve));
    world.plane.commit([]);
    expect(await answer).toBe('one');
  });

  it('is closed if another thread cannot bind it', async () => {
    await world.apply([port()], [], [listener]);
    const socket = connect({ host: '127.0.0.1', port: world.port });
    const [error] = (await once(socket, 'error')) as [NodeJS.ErrnoException];
    expect(error.code).toBe('ECONNREFUSED');
  });

  it('causes only the listener to be rejected if it is in use', async () => {
    const occupant = createServer().listen({ host: '127.0.0.1', port: world.port });
    await once(occupant, 'listening');
    const rejected = await world.apply([port(), mockPipeline('pipeline/a', 'x')]);
    expect(rejected.map(({ unit, diagnostics }) => [unit, diagnostics[0]?.code])).toEqual([[listener, 'PortInUse']]);
    await new Promise((resolve) => occupant.close(resolve));
  });

  it('opens again at once when its unit comes back in the grace period', async () => {
    const units = [owner(['rule/a']), rule('rule/a', 'pipeline/a'), mockPipeline('pipeline/a', 'one')];
    await world.apply([port(), ...units]);
    await world.apply([], [listener]);
    expect(await world.get('/0')).toBe('404');
    await world.apply([port()]);
    expect(await world.get('/0')).toBe('one');
    world.clock.advance(5000);
    expect(await world.get('/0')).toBe('one');
  });

  it('is closed when the grace period is over', async () => {
    await world.apply([port()]);
    await world.apply([], [listener]);
    world.clock.advance(1000);
    await new Promise((resolve) => setTimeout(resolve, 1));
    const socket = connect({ host: '127.0.0.1', port: world.port });
    const [error] = (await once(socket, 'error')) as [NodeJS.ErrnoException];
    expect(error.code).toBe('ECONNREFUSED');
  });
});

describe('a filter that takes a while to prepare', () => {
  const slowly = (title: string): WireUnit =>
    wire({ ...pipelineText({ title, filters: [{ name: title, kind: 'Slow' }] }), hash: title });
  const routes = (title: string) => [port(), owner(['rule/a']), rule('rule/a', `pipeline/default/${title}`)];

  it('serves once it is ready, and is the only one rejected if it fails', async () => {
    world.slow = (name) =>
      name === 'bad' ? Promise.reject(new Error('no policy')) : Promise.resolve({ handle: () => '' });
    const rejected = await world.apply([...routes('good'), slowly('good'), slowly('bad')]);
    expect(rejected.map(({ unit, diagnostics }) => [unit, diagnostics[0]?.message])).toEqual([
      ['pipeline/default/bad', 'no policy'],
    ]);
  });

  it('is discarded if its change is aborted in the meantime', async () => {
    const { promise, resolve } = Promise.withResolvers<FilterInstance>();
    world.slow = () => promise;
    const prepared = world.prepare([...routes('late'), slowly('late')]);
    world.plane.abort();
    let disposals = 0;
    resolve({
      handle: () => '',
      dispose: () => {
        disposals++;
      },
    });
    expect(await prepared).toEqual([]);
    expect(disposals).toBe(1);
  });
});

it('ends a drain two seconds after the deadline if a feature does not close', async () => {
  const { closeFeature } = world;
  const called = Promise.withResolvers<void>();
  world.closeFeature = () => new Promise(() => called.resolve());
  const drained = world.plane.drain(0, 0);
  await called.promise;
  world.closeFeature = closeFeature;
  world.clock.advance(2000);
  await drained;
  expect(world.lines).toEqual([expect.stringContaining('the deadline has passed')]);
});
