// A WaitingRoom on two proxies with a real Valkey.

import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import path from 'node:path';
import { SignJWT } from 'jose';
import { load } from 'js-yaml';
import { afterAll, describe, expect, it } from 'vitest';
import { fencedBlocks } from '#hack/check/readme-run.ts';
import { ask, get, post } from '#test/support/clients/answers.ts';
import { logInAtGateway, specFor } from '#test/support/clients/login-browser.ts';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { manifest, object, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { startWorld } from '#test/support/gateway/world.ts';
import { listen, portStep, reservePort } from '#test/support/ports.ts';
import { LoginServer } from '#test/support/servers/login-server.ts';
import { startValkey, valkeyIsMissing } from '#test/support/servers/valkey-server.ts';

const missing = valkeyIsMissing();
const shop = { name: 'shop', kind: 'Mock', rules: [{ match: {}, code: 201 }] };
const parse = (yaml: string) => load(yaml) as { filters: object[]; spec: { filters: object[] } };
const customer = { header: 'X-Customer' };

/** The Filter `room` guards /a and /b, in two Pipelines. */
async function startSale(fields: object, threads: 0 | 2 = 0) {
  await using run = new AsyncDisposableStack();
  const valkey = run.use(await startValkey());
  const port = await reservePort();
  const sale = (changes: object = {}) =>
    manifest(
      server('shop', port, [route('/a', 'a'), route('/b', 'b')]),
      ...['a', 'b'].map((name) => pipeline(name, [{ name: `room-${name}`, filterRef: { name: 'room' } }, shop])),
      object('Filter', 'room', {
        kind: 'WaitingRoom',
        store: { redis: { address: valkey.address } },
        ...fields,
        ...changes,
      }),
    );
  const world = run.use(await startWorld({ proxies: 2, threads, manifests: { 'sale.yaml': sale() } }));
  const send = (proxy: number, ...headers: string[]) =>
    ask(port + proxy * portStep, get(proxy === 0 ? '/a' : '/b', 'a.test', ...headers));
  const visit = async (name: string, proxy = 0) => (await send(proxy, `X-Customer: ${name}`)).status;
  const outcome = async (name: string, proxy = 0) => {
    let status = 429;
    await expect.poll(async () => (status = await visit(name, proxy)), { interval: 200 }).not.toBe(429);
    return status;
  };
  const edit = (changes: object) => world.write('sale.yaml', sale(changes));
  const started = run.move();
  return { valkey, world, port, send, visit, outcome, edit, [Symbol.asyncDispose]: () => started.disposeAsync() };
}

describe.skipIf(missing !== '')(`WaitingRoom${missing}`, () => {
  it('sells exactly its places to customers who ask at both proxies at once, and more after an edit', async () => {
    await using sale = await startSale({ places: 10, customer }, 2);
    const names = Array.from({ length: 30 }, (_, index) => `c${index}`);
    const rush = () => Promise.all(names.map((name) => Promise.all([0, 1].map((proxy) => sale.outcome(name, proxy)))));
    const count = (all: number[][], status: number) => all.filter((pair) => pair.every((one) => one === status)).length;
    const first = await rush();
    expect([count(first, 201), count(first, 409)]).toEqual([10, 20]);
    expect((await sale.send(0)).status).toBe(401);

    await sale.edit({ places: 12, session: '1h' });
    const second = await rush();
    expect([count(second, 201), count(second, 409)]).toEqual([12, 18]);
    await expect
      .poll(async () => (await sale.world.metrics(1)).filter((line) => line.startsWith('easegress_sale_')).toSorted())
      .toEqual([
        'easegress_sale_admitted_customers{sale="default/Filter/room"} 12',
        'easegress_sale_places_left{sale="default/Filter/room"} 0',
        'easegress_sale_waiting_customers{sale="default/Filter/room"} ' + String(await waitingIn(sale.valkey)),
      ]);
  });

  it('asks Redis once about a waiting or sold-out customer, and not for each request', async () => {
    await using sale = await startSale({ opensAt: '2100-01-01T00:00:00Z', places: 1, customer });
    const lookups = async () =>
      /cmdstat_sismember:calls=(\d+)/.exec(String(await sale.valkey.command('INFO', 'commandstats')))?.[1];
    for (const [places, status] of [
      [0, 409],
      [5, 429],
    ]) {
      await sale.edit({ places });
      await expect
        .poll(async () => JSON.parse((await sale.send(0, 'X-Customer: ada')).body).state)
        .toMatch(/soldOut|early/);
      const before = await lookups();
      for (let request = 0; request < 50; request++) expect(await sale.visit('ada')).toBe(status);
      expect(await lookups()).toBe(before);
    }
  });

  it('admits nobody new while Redis is away, and does not reopen when it returns empty', async () => {
    await using sale = await startSale({ places: 2, customer });
    expect(await sale.outcome('ada', 0)).toBe(201);
    // The second proxy has never seen her.
    await expect
      .poll(() => sale.world.metrics(1))
      .toContain('easegress_sale_places_left{sale="default/Filter/room"} 1');
    await sale.valkey.kill();
    expect(JSON.parse((await sale.send(1, 'X-Customer: bob')).body).state).toBe('unavailable');
    expect([await sale.visit('ada', 0), await sale.visit('ada', 1)]).toEqual([201, 201]);

    await sale.valkey.start();
    expect([await sale.outcome('bob', 1), await sale.outcome('cleo', 0), await sale.visit('ada')]).toEqual([
      201, 409, 201,
    ]);
    expect(sale.world.logs.map(({ message }) => message)).toContain('the store has lost data of a sale');
  });

  it('queues a visitor only when the unchanged cookie comes back, at any proxy', async () => {
    await using sale = await startSale({ admitPerMinute: 1 });
    const newCookie = async () => {
      let cookie: string | undefined;
      await expect.poll(async () => ([cookie] = (await sale.send(0)).headers.get('set-cookie') ?? [])).toHaveLength(2);
      return `Cookie: ${cookie?.split(';')[0]}`;
    };
    const [ada, bob] = [await newCookie(), await newCookie()];
    for (const forged of [`${ada}=`, `${ada.slice(0, -8)}AAAAAAAA`])
      expect(JSON.parse((await sale.send(0, forged)).body).state).toBe('joining');
    expect(await waitingIn(sale.valkey)).toBe(0);
    await expect.poll(async () => (await sale.send(1, ada)).status).toBe(201);
    expect((await sale.send(0, ada)).status).toBe(201);

    const page = await sale.send(0, bob, 'Accept: text/html');
    expect([page.status, page.headers.get('cache-control'), page.headers.has('refresh')]).toEqual([
      429,
      ['no-store'],
      true,
    ]);
    expect(page.body).toContain('<strong>1</strong>');
    const order = await ask(sale.port, post('/a', '{}', bob));
    expect([JSON.parse(order.body), order.headers.has('refresh')]).toEqual([
      {
        state: 'waiting',
        position: 1,
        retryAfter: Number(order.headers.get('retry-after')),
        waitSeconds: expect.any(Number),
      },
      false,
    ]);

    await sale.edit({ admitPerMinute: 6000 });
    await expect.poll(async () => (await sale.send(1, bob)).status).toBe(201);
    expect(sale.world.logs.filter(({ message }) => message.includes('lost data'))).toEqual([]);
  });

  it("keeps a browser's cookie and turn, on all hosts of `cookieDomain`", async () => {
    await using sale = await startSale({ admitPerMinute: 0, cookieDomain: '.Shop.test' });
    const html = 'Accept: text/html';
    const at = (host: string, target: string, ...headers: string[]) => ask(sale.port, get(target, host, ...headers));
    const cookiesAt = async (host: string) => (await at(host, '/a')).headers.get('set-cookie') ?? [];
    const wide = expect.stringContaining('; Domain=shop.test;');
    await expect.poll(() => cookiesAt('www.shop.test:8443')).toEqual([wide, wide]);
    expect((await cookiesAt('myshop.test')).join()).not.toContain('Domain');

    const form = await ask(sale.port, post('/a/pay?note="><b>', 'paid=1', html, 'Origin: https://bank.test'));
    expect([form.status, form.headers.has('set-cookie'), form.headers.has('refresh')]).toEqual([429, false, false]);
    expect(form.body).toMatch(/<iframe [^<>]* src="\.\/pay\?note=[^"<>]*easegress-room=turn">/);

    const [ordinary, crossSite] = (await cookiesAt('shop.test')).map((line) => `Cookie: ${line.split(';')[0]}`);
    const frame = (cookie = '') => at('shop.test', '/a/pay?easegress-room=turn', html, cookie);
    const paused = await frame(ordinary);
    expect([paused.body, paused.headers.get('set-cookie'), paused.headers.get('refresh')]).toEqual([
      expect.stringMatching(/<strong>1<\/strong>.*paused/),
      [expect.stringContaining('SameSite=None; Secure; Partitioned')],
      [expect.stringMatching(/^\d+; url=\.\/pay\?easegress-room=turn$/)],
    ]);
    await sale.edit({ admitPerMinute: 600 });
    await expect.poll(async () => (await frame(crossSite)).body).toMatch(/It is your turn.*about 30 minutes/s);
    const stale = `${ordinary?.split('=')[0]}=stale`;
    expect((await ask(sale.port, post('/a/pay', 'paid=1', html, stale, ordinary ?? ''))).status).toBe(201);
  });

  it('lets a program or a script join with a POST that asks for HTML', async () => {
    await using sale = await startSale({ admitPerMinute: 6000 });
    const pay = (...headers: string[]) =>
      ask(sale.port, post('/a/pay', 'paid=1', 'Accept: text/html, */*', ...headers));
    await expect.poll(async () => (await pay()).body).toContain('"state":"joining"');
    for (const client of [[], ['Origin: https://shop.test', 'Sec-Fetch-Site: same-origin']]) {
      const [line = ''] = (await pay(...client)).headers.get('set-cookie') ?? [];
      await expect.poll(async () => (await pay(...client, `Cookie: ${line.split(';')[0]}`)).status).toBe(201);
    }
    expect((await pay('Origin: https://bank.test', 'Sec-Fetch-Site: cross-site')).headers.has('set-cookie')).toBe(
      false,
    );
  });

  it('passes the public paths of an earlier login, but not those of a later one', async () => {
    await using login = await LoginServer.start();
    const [port, guardedPort] = [await reservePort(), await reservePort()];
    const publicLogin = { name: 'login', kind: 'OIDCAdaptor', ...specFor(login), publicPaths: [{ pathPrefix: '/' }] };
    const store = { redis: { address: 'valkey.test:6379' } };
    const room = (by: object) => ({ name: 'room', kind: 'WaitingRoom', customer: by, store });
    const objects = manifest(
      server('shop', port, [route('/claim', 'claim'), route('/header', 'header')], { globalFilter: 'login' }),
      object('GlobalFilter', 'login', { beforePipeline: { filters: [publicLogin] } }),
      pipeline('claim', [room({ claim: 'sub' }), shop]),
      pipeline('header', [room(customer), shop]),
      server('guarded', guardedPort, [route('/', 'public')], { globalFilter: 'room' }),
      object('GlobalFilter', 'room', { beforePipeline: { filters: [room({ claim: 'sub' })] } }),
      pipeline('public', [publicLogin, shop]),
    );
    await using world = await startWorld({ via: 'in-process', manifests: { 'all.yaml': objects } });
    const statusOf = async (at: number, target: string) => (await world.ask(at, get(target, 'a.test'))).status;
    const statuses = [
      await statusOf(port, '/claim'),
      await statusOf(port, '/header'),
      await statusOf(guardedPort, '/'),
    ];
    expect(statuses).toEqual([201, 401, 401]);
  });

  describe('the guide', async () => {
    const origin = createServer(({ url, headers }, response) => {
      if (url === '/who') response.writeHead(headers.cookie === undefined ? 401 : 200, { 'X-Customer': 'ada' });
      response.end('checkout');
    });
    const originPort = await listen(origin);
    afterAll(() => origin.close().closeAllConnections());
    const read = (file: string) => readFileSync(path.join(import.meta.dirname, '../../..', file), 'utf8');
    const blocks = [
      ...fencedBlocks(read('docs/guides/flash-sales.md')).map(({ text }) => text),
      ...['ingress', 'httproute', 'own-login', 'own-pages'].map((name) => read(`config/flash-sale/${name}.yaml`)),
    ];
    const block = (text: string) => blocks.find((each) => each.includes(text)) ?? '';

    it.each(['Validator', 'ForwardAuth'])("sells places after the shop's own login, with a %s", async (kind) => {
      await using valkey = await startValkey();
      const [port, key] = [await reservePort(), 'k'.repeat(32)];
      const first = block('places: 5000').replace('valkey.shop.svc:6379', valkey.address).replace('2100', '2020');
      const own = block('name: sign-in');
      const [kept, spec] =
        kind === 'Validator'
          ? [parse(first), parse(own)]
          : [parse(first.replace('claim: sub', 'header: X-Customer')), parse(own.replace('invalid', 'denied'))];
      const url = `http://127.0.0.1:${originPort}/who`;
      if (kind === 'ForwardAuth')
        spec.filters[1] = { name: 'login', kind, url, copyHeaders: ['X-Customer', 'X-Groups'] };
      spec.filters.push(...kept.spec.filters.slice(1));
      const secret = { apiVersion: 'v1', kind: 'Secret', metadata: { name: 'login' }, stringData: { jwt: key } };
      await using world = await startWorld({
        operatorFlags: { 'ingress-ports': `${port},${await reservePort()}` },
        manifests: {
          'sale.yaml': manifest(...service('shop', originPort), secret, { ...kept, spec }),
          'route.yaml': block('kind: Ingress'),
        },
      });
      const at = (target: string, ...headers: string[]) => world.ask(port, get(target, 'shop.example.com', ...headers));
      const token = await new SignJWT({ sub: 'ada' }).setProtectedHeader({ alg: 'HS256' }).sign(Buffer.from(key));
      const cookie = `Cookie: session=${token}`;
      await expect.poll(async () => (await at('/checkout', cookie)).body, { interval: 200 }).toBe('checkout');
      const { status, headers } = await at('/checkout', 'X-Groups: staff', 'X-Customer: ada');
      expect([status, headers.get('location')?.[0]]).toEqual([302, expect.stringContaining('/login?next=%2Fcheckout')]);
      expect((await at('/checkout/payment/paid')).body).toBe('checkout');
    });

    it.each(['Ingress', 'HTTPRoute'])('sells places after a login, and shows own pages, on an %s', async (kind) => {
      await using valkey = await startValkey();
      await using login = await LoginServer.start();
      const port = await reservePort();
      const listeners = [{ name: 'http', protocol: 'HTTP', port }];
      const gatewayApi = (name: string, ofKind: string, spec: object) => ({
        ...object(ofKind, name, { ...spec }),
        apiVersion: 'gateway.networking.k8s.io/v1',
      });
      const base = manifest(
        ...service('shop', originPort),
        {
          apiVersion: 'v1',
          kind: 'Secret',
          metadata: { name: 'login' },
          stringData: { clientSecret: login.shop.client_secret },
        },
        gatewayApi('easegress', 'GatewayClass', { controllerName: 'megaease.com/ingress-controller' }),
        ...(kind === 'Ingress' ? [] : [gatewayApi('web', 'Gateway', { gatewayClassName: 'easegress', listeners })]),
      );
      const local = (text: string) => text.replace('valkey.shop.svc:6379', valkey.address);
      const sale = local(block('places: 5000'))
        .replace('https://login.example', login.issuer)
        .replace('shop.example.com', 'shop.test')
        .replace('2100', '2020');
      await using world = await startWorld({
        operatorFlags: kind === 'Ingress' ? { 'ingress-ports': `${port},${await reservePort()}` } : {},
        manifests: {
          'base.yaml': base,
          'sale.yaml': sale.replace('5000', '2'),
          'pages.yaml': local(block('own-pages')),
          'route.yaml': block(`kind: ${kind}`),
        },
      });
      const checkout = (...headers: string[]) => ask(port, get('/checkout', 'shop.example.com', ...headers));
      const atShop = (target: string, ...headers: string[]) =>
        ask(port, get(target === '/' ? '/checkout' : target, 'shop.example.com', ...headers));
      const [ada, bob, cleo] = [
        await logInAtGateway(login, atShop, 'ada'),
        await logInAtGateway(login, atShop, 'bob'),
        await logInAtGateway(login, atShop, 'cleo'),
      ];
      login.groups = { id_token: ['buyers', 'staff'] };
      const staff = await logInAtGateway(login, atShop, 'sam');
      const statusOf = async (...headers: string[]) => (await checkout(...headers)).status;
      await expect.poll(() => statusOf(ada), { interval: 200 }).toBe(200);
      expect([await statusOf(staff), await statusOf(), await statusOf('X-Groups: staff')]).toEqual([200, 302, 302]);

      await world.write('sale.yaml', sale.replace('admitPerMinute: 600', 'admitPerMinute: 0'));
      await expect.poll(async () => (await checkout(bob, 'X-Groups: staff')).body).toContain('"paused":true');
      await world.write('sale.yaml', sale.replace('5000', '0'));
      await expect.poll(() => statusOf(cleo)).toBe(409);
      expect([await statusOf(ada), await statusOf(bob), await statusOf(staff)]).toEqual([200, 409, 200]);
      const paid = await ask(port, post('/checkout/payment/paid', 'order=7').replace('a.test', 'shop.example.com'));
      expect(paid.body).toBe('checkout');

      await world.write('route.yaml', block(`kind: ${kind}`).replace(/\bsale$/m, 'own-pages'));
      await expect.poll(async () => (await checkout()).headers.has('set-cookie')).toBe(true);
      const { body, headers } = await checkout('Accept: text/html');
      expect([body, headers.get('cache-control'), headers.get('refresh')]).toEqual([
        expect.stringContaining('<h1>'),
        ['no-store'],
        ['2; url=./checkout'],
      ]);
      await expect
        .poll(async () => (await checkout(`Cookie: ${headers.get('set-cookie')?.[0]}`)).body)
        .toBe('checkout');
    });
  });
});

function waitingIn(valkey: Awaited<ReturnType<typeof startValkey>>): Promise<unknown> {
  return valkey.command('HLEN', 'easegress:sale:{default/Filter/room}:tickets');
}
