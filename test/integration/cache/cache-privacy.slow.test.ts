import { afterAll, beforeAll, expect, it } from 'vitest';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { type CachedSite, counting, startCachedSite } from '#test/support/gateway/cached-site.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { fc } from '#test/support/property.ts';

let site: CachedSite;
const memoryCache = { expiration: '10m', staleWhileRevalidate: '10m', staleIfError: '10m' };
const strip = { name: 'strip', kind: 'RequestAdaptor', header: { del: ['Authorization', 'Cookie'] } };
const validator = (...values: string[]) => ({ name: 'check', kind: 'Validator', headers: { 'X-User': { values } } });
const check = validator('ada', 'bob', 'nobody');

beforeAll(async () => {
  site = await startCachedSite({
    plain: { memoryCache },
    stripped: { memoryCache, before: [strip] },
    checked: { memoryCache, before: [check] },
    keyed: { memoryCache: { ...memoryCache, keyHeaders: ['Authorization', 'Cookie'] }, before: [strip] },
    unchecked: { memoryCache: { ...memoryCache, shareAuthenticated: true } },
    shared: { memoryCache: { shareAuthenticated: true }, before: [check] },
  });
});

afterAll(() => site[Symbol.asyncDispose]());

const step = fc.record({
  user: fc.constantFrom('ada', 'bob', 'nobody'),
  method: fc.constantFrom('GET', 'GET', 'GET', 'GET', 'HEAD', 'POST', 'OPTIONS'),
  demand: fc.constantFrom('X-None: 1', 'Cache-Control: max-stale', 'Cache-Control: no-cache', 'Range: bytes=0-'),
  control: fc.constantFrom(
    '',
    'max-age=600',
    'public',
    's-maxage=600',
    'private, max-age=600',
    'public, no-store',
    'no-cache',
    'public, max-age=0',
    'max-age=600, must-revalidate',
  ),
  vary: fc.constantFrom('', '', '', 'Cookie', 'authorization', 'Accept, X-User', '*'),
  setsCookie: fc.constantFrom(false, false, false, true),
});

it("never gives one user's private response to another", { timeout: 120_000 }, async () => {
  let shared = 0;
  const scene = fc.record({
    name: fc.constantFrom('plain', 'stripped', 'checked', 'keyed', 'unchecked'),
    carrier: fc.constantFrom('authorization', 'cookie'),
    concurrent: fc.boolean(),
    steps: fc.array(step, { minLength: 4, maxLength: 8 }),
  });
  await fc.assert(
    fc.property(scene, async ({ name, carrier, concurrent, steps }) => {
      const page = site.page((response, _, { headers }) => {
        const source = String(headers['x-step']);
        const { control = '', vary = '', setsCookie = false } = steps[Number(source)] ?? {};
        if (setsCookie) response.setHeader('Set-Cookie', `id=${source}`);
        // The same ETag for all users, as a careless server would send it.
        const fields = { 'Cache-Control': control, Vary: vary, ETag: '"a"', 'X-Step': source };
        response.writeHead(headers['if-none-match'] === undefined ? 200 : 304, fields).end(source);
      }, name);
      const identity = name === 'checked' ? 'x-user' : carrier;
      const run = async ({ user, method, demand }: (typeof steps)[number], index: number): Promise<void> => {
        const credentials = user === 'nobody' || name === 'checked' ? [] : [`${carrier}: id=${user}`];
        const { headers, body } = await page.send(
          method,
          `X-Step: ${index}`,
          `X-User: ${user}`,
          demand,
          ...credentials,
        );
        expect([undefined, `id=${index}`]).toContain(headers.get('set-cookie')?.join());
        for (const source of [headers.get('x-step')?.[0], body || index].map((at) => steps[Number(at)])) {
          if (source?.user === user) continue;
          shared++;
          expect(source).toMatchObject({ setsCookie: false, method: expect.stringMatching(/GET|HEAD/) });
          expect(source?.control).toMatch(/^(public|s-maxage)(?!.*no-store)/);
          expect(source?.vary).not.toMatch(new RegExp(`\\*|x-user|${identity}`, 'i'));
        }
      };
      if (concurrent) await Promise.all(steps.map(run));
      else for (const [index, one] of steps.entries()) await run(one, index);
    }),
    { numRuns: 250 },
  );
  // Otherwise a cache that stores nothing would pass too.
  expect(shared).toBeGreaterThan(0);
});

it('shares responses among authenticated users if configured to, and still authenticates each user', async () => {
  const page = site.page(counting(), 'shared');
  expect([(await page.get('X-User: ada')).body, (await page.get('X-User: bob')).body]).toEqual(['1', '1']);
  expect((await page.get('X-User: eve')).status).toBeGreaterThanOrEqual(400);
});

it('caches per token with Authorization in keyHeaders', async () => {
  const page = site.page(counting(), 'keyed');
  const bodies = [];
  for (const token of ['a', 'b', 'a']) bodies.push((await page.get(`Authorization: Bearer ${token}`)).body);
  expect(bodies).toEqual(['1', '2', '1']);
});

it('treats all requests of a connection as personal after an NTLM login', async () => {
  const page = site.page(counting());
  await using connection = new KeptConnection(site.port);
  await connection.ask(get(page.path, 'a.test', 'Authorization: NTLM abcd'));
  await connection.ask(get(page.path));
  expect((await page.get()).body).toBe('3');
});

it('binds responses to the namespace and the authentication settings of their pipeline', async () => {
  const port = await reservePort();
  const page = site.page(counting({ 'Cache-Control': 'public' }));
  const proxy = {
    name: 'proxy',
    kind: 'Proxy',
    pools: [{ servers: [{ url: `http://127.0.0.1:${site.originPort}` }], memoryCache }],
  };
  const served = async (namespace: string, ...users: string[]): Promise<string[]> => {
    const objects = [server('shop', port, [route('/', 'shop')]), pipeline('shop', [validator(...users), proxy])];
    await site.world.write(
      'shop.yaml',
      manifest(...objects.map((one) => ({ ...one, metadata: { name: 'shop', namespace } }))),
    );
    const request = get(page.path, 'a.test', 'X-User: ada');
    return [(await site.world.ask(port, request)).body, (await site.world.ask(port, request)).body];
  };
  expect(await served('first', 'ada')).toEqual(['1', '1']);
  expect(await served('second', 'ada')).toEqual(['2', '2']);
  expect(await served('second', 'ada', 'bob')).toEqual(['3', '3']);
});
