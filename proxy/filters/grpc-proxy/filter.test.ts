import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { EchoClient, EchoServer, endOf, Metadata, status } from '#test/support/servers/grpc-echo.ts';
import { manifest } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { startWorld, type World } from '#test/support/gateway/world.ts';
import { grpcProxy } from './filter.ts';
import { grpcProxySchema } from './schema.ts';

const rest = new AsyncDisposableStack();
let world: World;
let client: EchoClient;
let places = { main: '', canary: '' };

function metadata(fields: Record<string, string>): Metadata {
  const found = new Metadata();
  for (const [name, value] of Object.entries(fields)) found.set(name, value);
  return found;
}

/** An object in Easegress's own format. */
function grpcServer(port: number) {
  const methods = [
    { method: '/test.Echo/Chat', backend: 'timed' },
    { methodPrefix: '/test.Echo/C', backend: 'untimed' },
    { methodPrefix: '/down', backend: 'down' },
    { method: '/test.Echo/Unary', backend: 'named', headers: [{ key: 'x-server', regexp: '.' }] },
    { methodPrefix: '/fuse', backend: 'fuse' },
    { method: '/test.Echo/Unary', backend: 'echo', headers: [{ key: 'x-tenant', values: ['ada', 'bob'] }] },
  ];
  return {
    kind: 'GRPCServer',
    name: 'calls',
    port,
    maxConnectionIdle: '60s',
    keepaliveTime: '1m',
    rules: [{ methods }],
  };
}

beforeAll(async () => {
  const [port, unused] = [await reservePort(), await reservePort()];
  const [main, canary] = [rest.use(await EchoServer.start('main')), rest.use(await EchoServer.start('canary'))];
  const proxying = (name: string, filter: object) => ({
    kind: 'Pipeline',
    name,
    filters: [{ name: 'proxy', kind: 'GRPCProxy', maxIdleConnsPerHost: 10, ...filter }],
  });
  const pools = [
    { servers: [{ url: `127.0.0.1:${main.port}` }] },
    {
      servers: [{ url: `http://127.0.0.1:${canary.port}` }],
      filter: { headers: { 'x-tenant': { exact: 'bob' } }, methods: [{ prefix: '/test.Echo/' }] },
    },
  ];
  const text = manifest(
    grpcServer(port),
    proxying('echo', { pools }),
    proxying('timed', { pools: [pools[0]], timeout: '200ms' }),
    proxying('untimed', { pools: [pools[0]] }),
    proxying('named', {
      pools: [{ loadBalance: { policy: 'forward', forwardKey: 'X-Server', forwardTo: [`127.0.0.1:${canary.port}`] } }],
    }),
    proxying('down', { pools: [{ servers: [{ url: `127.0.0.1:${unused}` }] }] }),
    {
      ...proxying('fuse', { pools: [{ servers: [{ url: `127.0.0.1:${unused}` }], circuitBreakerPolicy: 'fuse' }] }),
      resilience: [{ name: 'fuse', kind: 'CircuitBreaker', slidingWindowSize: 1 }],
    },
  );
  places = { main: `127.0.0.1:${main.port}`, canary: `127.0.0.1:${canary.port}` };
  world = rest.use(await startWorld({ manifests: { 'grpc.yaml': text }, via: 'in-process' }));
  client = EchoClient.open(port);
  rest.defer(() => client.close());
  await client.ready();
});

afterAll(() => rest.disposeAsync());

const traceOf = async (path: string): Promise<unknown> => (await world.logged(path))['easegress.trace'];

describe('GRPCProxy behind a GRPCServer of Easegress', () => {
  it('sends calls to the first pool that matches them', async () => {
    for (const [tenant, server] of [
      ['ada', 'main'],
      ['bob', 'canary'],
    ] as const) {
      const { code, messages, trailer } = await client.unary('hello', metadata({ 'x-tenant': tenant }));
      expect([code, messages, trailer.get('server')]).toEqual([status.OK, ['hello'], [server]]);
    }
  });

  it('refuses calls that match no method', async () => {
    expect((await client.unary('', undefined, '/other.Service/Method')).code).toBe(status.NOT_FOUND);
    expect((await client.unary('', metadata({ 'x-tenant': 'eve' }))).code).toBe(status.NOT_FOUND);
  });

  it('passes on the failure of a server', async () => {
    const { code } = await client.unary('', metadata({ 'x-tenant': 'ada', 'x-status': '5' }));
    expect(code).toBe(status.NOT_FOUND);
  });

  it('carries streams, and ends those that take longer than `timeout`', async () => {
    expect((await client.count(3)).messages).toEqual(['1', '2', '3']);
    const chat = client.chat();
    const end = endOf(chat);
    chat.write(Buffer.from('hello'));
    expect((await end).code).toBe(status.DEADLINE_EXCEEDED);
  });

  it('answers UNAVAILABLE if no server can be reached', async () => {
    expect((await client.unary('', undefined, '/down/Now')).code).toBe(status.UNAVAILABLE);
    expect(JSON.stringify(await traceOf('/down/Now'))).toContain('proxy(serverError');
  });

  it('sends calls to the server that they name, if it is in the list', async () => {
    const { code, trailer } = await client.unary('hello', metadata({ 'x-server': places.canary }));
    expect([code, trailer.get('server')]).toEqual([status.OK, ['canary']]);
    expect((await client.unary('', metadata({ 'x-server': places.main }))).code).toBe(status.PERMISSION_DENIED);
    expect((await client.unary('', metadata({ 'x-server': 'canary' }))).code).toBe(status.INVALID_ARGUMENT);
  });

  it('answers UNAVAILABLE at once if the circuit breaker is open', async () => {
    for (const call of ['First', 'Second']) {
      expect((await client.unary('', undefined, `/fuse/${call}`)).code).toBe(status.UNAVAILABLE);
    }
    expect(JSON.stringify(await traceOf('/fuse/First'))).toContain('proxy(serverError');
    expect(JSON.stringify(await traceOf('/fuse/Second'))).toContain('proxy(shortCircuited');
  });

  it('gives its `connectTimeout` to pools without one', () => {
    const spec = grpcProxySchema.spec.parse({ connectTimeout: '2s', pools: [{}, { connectTimeout: '1s' }] });
    expect(grpcProxySchema.pools?.(spec)).toMatchObject([
      { pool: { connectTimeout: '2s' } },
      { pool: { connectTimeout: '1s' } },
    ]);
  });

  it('says which fields of a GRPCServer have no effect', () => {
    expect(world.fileFindings('grpc.yaml').map(({ code, message }) => `${code} ${message}`)).toEqual([
      'NotYetActive grpc.yaml:6: `keepaliveTime` of the GRPCServer has no effect; `maxConnectionIdle` closes idle connections',
    ]);
  });

  it.each([[{ servers: [{ url: 'ftp://a.test' }] }], [{ servers: [{ url: 'a b' }] }], [{ filter: { methods: [{}] } }]])(
    'refuses the pool %j',
    (pool) => {
      expect(grpcProxy.schema.spec.safeParse({ pools: [pool] }).success).toBe(false);
    },
  );
});
