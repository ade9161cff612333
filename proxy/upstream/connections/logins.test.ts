import { describe, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { get, KeptConnection } from '#test/support/clients/answers.ts';
import { startGateway } from '#test/support/gateway/http2-gateway.ts';
import { get as get2, Http2Peer } from '#test/support/clients/http2-peer.ts';
import { answer, type RawOrigin, startRawOrigin } from '#test/support/servers/raw-origin.ts';
import { TestUpstreams } from '#test/support/servers/test-upstream.ts';
import { Answer, makeRequest } from '#test/support/harness/upstream-call.ts';
import { upstreamContentOf } from '#test/support/fixtures/upstream-content.ts';
import type { ClientLink, Upstream } from '../upstream.ts';

/** Logs in as NTLM does: in two steps on one connection, which is authenticated as that user from then on. */
function startOrigin(name = ''): Promise<RawOrigin> {
  return startRawOrigin((connection) => {
    let challenged = false;
    let user = '';
    connection.onRequest((request) => {
      const credentials = /^authorization: (?:ntlm|negotiate) (\w+)\r$/im.exec(request)?.[1];
      if (credentials === 'hello') challenged = true;
      else if (credentials !== undefined && challenged) user = credentials;
      const refusal = `HTTP/1.1 401 Unauthorized\r\nWWW-Authenticate: NTLM${challenged ? ' challenge' : ''}`;
      connection.send(user === '' ? answer('nobody', refusal) : answer(user + name));
    });
  });
}

async function logIn(client: KeptConnection, user: string, scheme = 'NTLM'): Promise<string> {
  await client.ask(get('/', 'a.test', `Authorization: ${scheme} hello`));
  return (await client.ask(get('/', 'a.test', `authorization: ${scheme} ${user}`))).body;
}

/** A client whose connection closes when the test tells it to. */
class Client implements ClientLink {
  close: () => void = () => {};

  onClosed(fn: () => void): void {
    this.close = fn;
  }

  async ask(upstream: Upstream, credentials?: string): Promise<string> {
    const received = Object.assign(new Answer(), { link: this });
    const headers = credentials === undefined ? [] : ([['Authorization', `Negotiate ${credentials}`]] as const);
    upstream.send(makeRequest({ headers: HeaderList.of(...headers) }), received);
    return (await received.finished()).text;
  }
}

describe('a connection-bound login', () => {
  it.each(['NTLM', 'ntlm', 'Negotiate', 'NEGOTIATE'])('stays with its client when using %s', async (scheme) => {
    await using open = new AsyncDisposableStack();
    const origin = open.use(await startOrigin());
    const { port } = await startGateway(open, { server: { port: origin.port } });
    const [alice, bob, other] = [1, 2, 3].map(() => open.use(new KeptConnection(port))) as [
      KeptConnection,
      KeptConnection,
      KeptConnection,
    ];
    expect((await alice.ask(get('/'))).status).toBe(401);
    expect(await logIn(alice, 'alice', scheme)).toBe('alice');
    expect((await alice.ask(get('/'))).body).toBe('alice');
    expect((await other.ask(get('/'))).status).toBe(401);
    expect(await logIn(bob, 'bob', scheme)).toBe('bob');
    for (let n = 0; n < 3; n++) {
      expect((await other.ask(get('/'))).body).toBe('nobody');
      expect((await alice.ask(get('/'))).body).toBe('alice');
      expect((await bob.ask(get('/'))).body).toBe('bob');
    }
  });

  it('stays with a client that speaks HTTP/2', async () => {
    await using open = new AsyncDisposableStack();
    const origin = open.use(await startOrigin());
    const { port } = await startGateway(open, { server: { port: origin.port } });
    const alice = open.use(Http2Peer.client(port)).hello();
    for (const [stream, credentials] of [
      [1, 'hello'],
      [3, 'alice'],
    ] as const) {
      await alice.headers(stream, [...get2, ['authorization', `NTLM ${credentials}`]]).untilDone(stream);
    }
    await alice.headers(5, get2).untilDone(5);
    expect([alice.text(3), alice.text(5)]).toEqual(['alice', 'alice']);
    const other = open.use(Http2Peer.client(port)).hello();
    await other.headers(1, get2).untilDone(1);
    expect(other.text(1)).toBe('nobody');
    expect((await open.use(new KeptConnection(port)).ask(get('/'))).body).toBe('nobody');
  });

  it('ends with the connection of its client', async () => {
    await using open = new AsyncDisposableStack();
    const origin = open.use(await startOrigin());
    const { port, upstream } = await startGateway(open, { server: { port: origin.port } });
    const alice = new KeptConnection(port);
    await logIn(alice, 'alice');
    expect(upstream.stats()).toMatchObject({ open: 1, idle: 1 });
    await alice[Symbol.asyncDispose]();
    await origin.connections[0]?.until(({ ended, closed }) => ended || closed);
    expect(upstream.stats()).toMatchObject({ open: 0, idle: 0 });
  });

  it('stays at one of several servers, even when the upstream changes', async () => {
    await using a = await startOrigin('@a');
    await using b = await startOrigin('@b');
    using upstreams = new TestUpstreams();
    const content = upstreamContentOf({ servers: [{ port: a.port }, { port: b.port }] });
    const former = upstreams.create(content);
    const client = new Client();
    await client.ask(former, 'hello');
    expect(await client.ask(former, 'alice')).toBe('alice@a');
    expect(await client.ask(former)).toBe('alice@a');
    const upstream = upstreams.create({ ...content, timeout: 1000 });
    upstream.inherit(former);
    former.dispose();
    for (let n = 0; n < 3; n++) expect(await client.ask(upstream)).toBe('alice@a');
    expect(await new Client().ask(upstream)).toBe('nobody');
    client.close();
    expect(upstream.stats().open).toBe(1);
  });

  it('is tried at another server when the first cannot be reached', async () => {
    const gone = await startOrigin();
    await gone.close();
    await using origin = await startOrigin('@b');
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ servers: [{ port: gone.port }, { port: origin.port }] }));
    const client = new Client();
    await client.ask(upstream, 'hello');
    expect(await client.ask(upstream, 'alice')).toBe('alice@b');
    for (let n = 0; n < 3; n++) expect(await new Client().ask(upstream)).toBe('nobody');
    expect(await client.ask(upstream)).toBe('alice@b');
  });

  it('is used for one request only if it belongs to no client connection', async () => {
    await using origin = await startOrigin();
    using upstreams = new TestUpstreams();
    const upstream = upstreams.create(upstreamContentOf({ port: origin.port }));
    const received = new Answer();
    upstream.send(makeRequest({ headers: HeaderList.of(['Authorization', 'NTLM hello']) }), received);
    await received.finished();
    expect(upstream.stats().open).toBe(0);
  });
});
