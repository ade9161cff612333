import { createServer } from 'node:http';
import { afterAll, beforeAll, describe, expect, it, vi } from 'vitest';
import { manifest, proxying, route, server } from '#test/support/fixtures/manifests.ts';
import { portStep, reservePort } from '#test/support/ports.ts';
import { runPurge } from '#test/support/gateway/purge-command.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';

const rest = new AsyncDisposableStack();
const paths = ['/items/1', '/items/2', '/news', '/other', '/inline'];
const fetched: string[] = [];
let world: World;
let port = 0;

beforeAll(async () => {
  const originPort = await reservePort();
  const origin = createServer(({ url = '' }, response) => {
    fetched.push(url);
    response
      .setHeader('Cache-Control', 'max-age=3600')
      .setHeader('Cache-Tag', `site, ${url.slice(1)}`)
      .end('a');
  });
  rest.use(origin.listen(originPort, '127.0.0.1'));
  port = await reservePort(2);
  const backendPool = { servers: [{ url: `http://127.0.0.1:${originPort}` }], memoryCache: {} };
  const web = manifest(
    server('web', port, [route('/other', 'other'), { pathPrefix: '/inline', backendPool }, route('/', 'shop')]),
    proxying('shop', originPort, { memoryCache: {} }),
    proxying('other', originPort, { memoryCache: {} }),
    proxying('plain', originPort),
  );
  world = rest.use(await startWorld({ manifests: { 'web.yaml': web }, proxies: 2 }));
  await misses();
});

afterAll(() => rest.disposeAsync());

const purge = (line: string): Promise<string> => runPurge(...line.split(' '), '--debug', String(world.debugPorts[0]));

/** Requests all paths from both proxies, and returns those that reached the server. */
async function misses(): Promise<string[]> {
  for (const path of paths) for (const at of [port, port + portStep]) await world.get(at, path);
  return fetched.splice(0);
}

describe('easegress purge', () => {
  it.each([
    ['shop --url https://a.test/items/1', ['/items/1']],
    ['shop --url https://b.test/items/1', []],
    ['shop --prefix /items/', ['/items/1', '/items/2']],
    ['pipeline/shop --tag news,old --url /items/2', ['/items/2', '/news']],
    ['other --tag site', ['/other']],
    ['--all shop', ['/items/1', '/items/2', '/news']],
    ['HTTPServer/web --all', ['/inline']],
  ])('%s removes %j from all proxies', async (line, purged) => {
    expect(await purge(line)).toMatch(new RegExp(`^0 .*: purged ${purged.length * 2} responses on 2 proxies$`));
    expect(await misses()).toEqual(purged.flatMap((path) => [path, path]));
  });

  it('reaches proxies that connect later, which do not repeat earlier purges', async () => {
    const {
      purges,
      control: { sessions },
    } = world;
    await purge('shop --all');
    await misses();
    sessions.end('the test disconnects the proxies');
    const late = { id: crypto.randomUUID(), time: new Date().toISOString(), selectors: [{ url: '/news' }] };
    expect(await purges.run({ kind: 'Pipeline', namespace: 'default', name: 'shop' }, late)).toMatchObject({
      proxies: 0,
    });
    const all: string[] = [];
    await vi.waitFor(async () => expect(all.push(...(await misses()))).toBeGreaterThan(1), 60_000);
    expect(all).toEqual(['/news', '/news']);
  });

  it.each([
    ['shop', 'use either --all'],
    ['shop --all --tag a', 'use either --all'],
    ['--all', 'the object is missing'],
    ['team/shop --all', '-n team'],
    ['shopp --all', 'did you mean shop?'],
    ['shop -n team --all', 'there is no Pipeline team/shop'],
    ['plain --all', 'has no working `memoryCache`'],
    ['shop --url items', 'a path such as /items'],
    ['shop --url /items/*', 'use --prefix /items/'],
    ['shop --tags a', '--tag'],
    ['shop --all --timeout soon', '--timeout'],
  ])('refuses %s', async (line, message) => {
    await expect(purge(line)).rejects.toThrow(message);
  });

  it("is not accepted on a proxy's ports, or from a browser", async () => {
    for (const at of [world.proxy().admin.port, world.proxy().admin.debugPort]) {
      await expect(runPurge('shop', '--all', '--debug', String(at))).rejects.toThrow('does not accept purges');
    }
    const fromPage = { method: 'POST', headers: { origin: 'http://a.test' } };
    expect((await fetch(`http://127.0.0.1:${world.debugPorts[0] ?? 0}/debug/purge`, fromPage)).status).toBe(403);
  });
});
