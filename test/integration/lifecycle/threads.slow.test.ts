import { describe, expect, it } from 'vitest';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { manifest, mock, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { allowLoggedError } from '#test/support/logged-errors.ts';

allowLoggedError(/data thread ended.*(asked to crash|with code 1)/);

function web(port: number, body: string): string {
  return manifest(server('web', port, [route('/', 'a')]), mock('a', body));
}

/** The response bodies of `count` requests, each sent on its own connection. */
async function bodies(world: World, port: number, count = 24): Promise<Set<string>> {
  return new Set(await Promise.all(Array.from({ length: count }, async () => (await world.get(port, '/')).body)));
}

describe('two data threads', () => {
  it('share a port, both apply an edit, and each serves alone while the other restarts', async () => {
    const port = await reservePort();
    await using world = await startWorld({ threads: 2, manifests: { 'web.yaml': web(port, 'first') } });
    expect(await bodies(world, port)).toEqual(new Set(['first']));
    await world.write('web.yaml', web(port, 'second'));
    expect(await bodies(world, port)).toEqual(new Set(['second']));

    const { threads } = world.proxy().runtime;
    for (const index of [0, 1]) {
      await threads.kill(index);
      expect(threads.serving).toBe(1);
      expect(await bodies(world, port)).toEqual(new Set(['second']));
      await threads.started();
      expect([threads.serving, threads.restarts]).toEqual([2, index + 1]);
    }
    await world.write('web.yaml', web(port, 'third'));
    expect(await bodies(world, port)).toEqual(new Set(['third']));
  });

  it('fail independently: the keep-alive connections of the other thread survive, and all slots are freed', async () => {
    const port = await reservePort();
    // The kernel spreads connections at random. The chance that one thread gets all of them is below 1e-9.
    const count = 32;
    const limited = manifest(server('web', port, [route('/', 'a')], { maxConnections: count }), mock('a', 'a'));
    await using world = await startWorld({ threads: 2, manifests: { 'web.yaml': limited } });
    await using open = new AsyncDisposableStack();
    const connections = Array.from({ length: count }, () => open.use(new KeptConnection(port)));
    for (const connection of connections) expect((await connection.ask(get('/'))).body).toBe('a');
    const { threads } = world.proxy().runtime;
    await threads.kill(0);
    const outcomes = await Promise.all(
      connections.map((connection) =>
        connection.ask(get('/')).then(
          ({ body }) => body,
          () => 'cut',
        ),
      ),
    );
    const alive = outcomes.filter((outcome) => outcome === 'a').length;
    expect(outcomes.filter((outcome) => outcome === 'cut')).toHaveLength(count - alive);
    expect(alive).toBeGreaterThan(0);
    expect(alive).toBeLessThan(count);
    await threads.started();
    const more = Array.from({ length: count - alive }, () => open.use(new KeptConnection(port)));
    for (const connection of more) expect((await connection.ask(get('/'))).body).toBe('a');
  });

  it('apply a change that arrives while one of them is restarting', async () => {
    const port = await reservePort();
    await using world = await startWorld({ threads: 2, manifests: { 'web.yaml': web(port, 'first') } });
    const { threads } = world.proxy().runtime;
    await threads.kill(0);
    await world.write('web.yaml', web(port, 'second'));
    await threads.started();
    expect(await bodies(world, port)).toEqual(new Set(['second']));
  });

  it('keep one count: a RateLimiter allows its rate once, not once per thread', async () => {
    const port = await reservePort();
    const policies = [{ name: 'p', limitForPeriod: 10, limitRefreshPeriod: '60s', timeoutDuration: '0s' }];
    const limiter = {
      name: 'limit',
      kind: 'RateLimiter',
      policies,
      defaultPolicyRef: 'p',
      urls: [{ url: { prefix: '/' } }],
    };
    const ok = { name: 'ok', kind: 'Mock', rules: [{ match: {}, code: 200, body: 'ok' }] };
    const limited = manifest(server('web', port, [route('/', 'a')]), pipeline('a', [limiter, ok]));
    await using world = await startWorld({ threads: 2, manifests: { 'web.yaml': limited } });
    const answers = await Promise.all(Array.from({ length: 30 }, () => world.get(port, '/')));
    expect(answers.filter(({ status }) => status === 200)).toHaveLength(10);
    expect(answers.filter(({ status }) => status === 429)).toHaveLength(20);
  });

  it('both reject what cannot be built, and it is reported once', async () => {
    const port = await reservePort();
    const paths = [{ path: '/u/{id}', rewriteTarget: '/{nobody}', backend: 'a' }, route('/', 'a')];
    const bad = object('HTTPServer', 'bad', {
      port,
      address: '127.0.0.1',
      routerKind: 'RadixTree',
      rules: [{ host: 'bad.test', paths }],
    });
    await using world = await startWorld({
      threads: 2,
      manifests: { 'web.yaml': `${web(port, 'ok')}\n---\n${manifest(bad)}` },
    });
    await world.until('it is told', () => world.condition('HTTPServer bad', 'Programmed').status === 'False');
    const codes = await Promise.all(
      Array.from({ length: 16 }, async () => (await world.get(port, '/u/1', 'bad.test')).status),
    );
    expect(new Set(codes)).toEqual(new Set([503]));
    expect(await bodies(world, port)).toEqual(new Set(['ok']));
  });
});
