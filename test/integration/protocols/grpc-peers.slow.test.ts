// Tests gRPC with grpc-js on both sides, through a gateway in its own process, in cleartext and over TLS.

import { once } from 'node:events';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { EchoClient, EchoServer, endOf, Metadata, status } from '#test/support/servers/grpc-echo.ts';
import { GatewayProcess } from '#test/support/gateway/gateway-process.ts';
import { manifest, pipeline, route, server } from '#test/support/fixtures/manifests.ts';
import { reservePort } from '#test/support/ports.ts';
import { testAuthority } from '#test/support/fixtures/tls.ts';
import { base64, inline } from '#test/support/fixtures/tls-manifests.ts';

const authority = testAuthority('grpc');
const keyed = authority.server('a.test', '127.0.0.1');

describe.each(['cleartext', 'TLS'])('gRPC in %s', (kind) => {
  const secure = kind === 'TLS';
  const rest = new AsyncDisposableStack();
  let first: EchoServer;
  let second: EchoServer;
  let client: EchoClient;

  beforeAll(async () => {
    first = rest.use(await EchoServer.start('first', secure ? keyed : null));
    second = rest.use(await EchoServer.start('second', secure ? keyed : null));
    const [port, nobody] = [await reservePort(), await reservePort()];
    const proxying = (name: string, ...ports: number[]): ReturnType<typeof pipeline> => {
      const servers = ports.map((each) => ({ url: `${secure ? 'https' : 'h2c'}://127.0.0.1:${each}` }));
      const tls = secure ? { mtls: { rootCertBase64: base64(authority.ca) } } : {};
      return pipeline(name, [{ name: 'proxy', kind: 'Proxy', ...tls, pools: [{ servers, protocol: 'http2' }] }]);
    };
    const paths = [route('/test.Echo/Nobody', 'nobody'), route('/test.Echo/', 'echo')];
    const text = manifest(
      server('grpc', port, paths, secure ? inline(keyed) : {}),
      proxying('echo', first.port, second.port),
      proxying('nobody', nobody),
    );
    rest.use(await GatewayProcess.start({ 'grpc.yaml': text }));
    client = EchoClient.open(port, secure ? authority.ca : null);
    rest.defer(() => client.close());
    await client.ready();
  });
  afterAll(() => rest.disposeAsync());

  it('carries a unary call with metadata in both directions, and leaves binary metadata unchanged', async () => {
    const metadata = new Metadata();
    metadata.add('x-text', 'a');
    metadata.add('x-text', 'b');
    metadata.add('x-raw-bin', Buffer.from([0, 255, 10, 13]));
    const { code, messages, trailer } = await client.unary('hello', metadata);
    expect([code, messages]).toEqual([status.OK, ['hello']]);
    expect([trailer.get('x-text'), trailer.get('x-raw-bin')]).toEqual([['a, b'], [Buffer.from([0, 255, 10, 13])]]);
  });

  it('carries an empty message and a 6 MiB message', async () => {
    expect((await client.unary('')).messages).toEqual(['']);
    const large = 'm'.repeat(6 * 1024 * 1024);
    const { code, messages } = await client.unary(large);
    expect([code, messages[0] === large]).toEqual([status.OK, true]);
  });

  it('carries a client stream and a server stream', async () => {
    expect((await client.collect(['a', 'b', 'c'])).messages).toEqual(['abc']);
    const { code, messages } = await client.count(500);
    expect([code, messages.length, messages.at(-1)]).toEqual([status.OK, 500, '500']);
    expect((await client.count(0)).messages).toEqual([]);
  });

  it('carries consecutive messages in both directions', async () => {
    const call = client.chat();
    const end = endOf(call);
    for (let i = 0; i < 20; i++) {
      call.write(Buffer.from(`message ${i}`));
      await once(call, 'data');
    }
    call.end();
    expect(await end).toMatchObject({ code: status.OK, messages: { length: 20 } });
  });

  it.each([
    [status.INVALID_ARGUMENT, 'plain'],
    [status.UNKNOWN, '\t\ntest with whitespace\r\nand Unicode BMP ☺ and non-BMP 😈\t\n'],
    [status.DATA_LOSS, '100% lost'],
  ])("forwards the server's own error, %i %j", async (wanted, details) => {
    const metadata = new Metadata();
    metadata.set('x-status', String(wanted));
    metadata.set('x-details-bin', Buffer.from(details));
    const answer = await client.unary('hello', metadata);
    expect([answer.code, answer.details]).toEqual([wanted, details]);
  });

  it('returns UNIMPLEMENTED for unknown methods, from the server or from the gateway', async () => {
    expect((await client.unary('x', undefined, '/test.Echo/Other')).code).toBe(status.UNIMPLEMENTED);
    const { code, details } = await client.unary('x', undefined, '/other.Service/Method');
    expect([code, details]).toEqual([status.UNIMPLEMENTED, 'gateway: 404 Not Found']);
  });

  it('returns UNAVAILABLE for an unreachable server', async () => {
    const { code, details } = await client.unary('x', undefined, '/test.Echo/Nobody');
    expect([code, details]).toEqual([status.UNAVAILABLE, 'gateway: 503 Service Unavailable']);
  });

  it('sends the calls of one connection to both servers in turn', async () => {
    const answers = await Promise.all(Array.from({ length: 20 }, () => client.unary('x')));
    const names = answers.map(({ trailer }) => String(trailer.get('server')[0]));
    expect([names.filter((name) => name === 'first').length, names.length]).toEqual([10, 20]);
  });

  it('gives the server no more than the remaining time', async () => {
    const { trailer } = await client.unary('x', undefined, '/test.Echo/Unary', 30_000);
    const left = Number(trailer.get('left')[0]);
    expect(left).toBeGreaterThan(0);
    expect(left).toBeLessThanOrEqual(30_000);
  });

  it('cancels a call at the server when the client cancels it', async () => {
    const before = first.cancelled + second.cancelled;
    const calls = [client.chat(), client.chat()];
    const ends = calls.map(endOf);
    for (const call of calls) {
      call.write(Buffer.from('x'));
      await once(call, 'data');
    }
    for (const call of calls) call.cancel();
    expect((await Promise.all(ends)).map(({ code }) => code)).toEqual([status.CANCELLED, status.CANCELLED]);
    await Promise.all([first.untilCancelled(1), second.untilCancelled(1)]);
    expect(first.cancelled + second.cancelled).toBe(before + 2);
  });

  it('fails the calls of a server that dies, and sends later calls to the other server', async () => {
    const calls = [client.chat(), client.chat()];
    const ends = calls.map(endOf);
    for (const call of calls) {
      call.write(Buffer.from('x'));
      await once(call, 'data');
    }
    await second[Symbol.asyncDispose]();
    const broken = await Promise.race(ends);
    expect([status.CANCELLED, status.INTERNAL, status.UNAVAILABLE]).toContain(broken.code);
    for (const call of calls) call.cancel();
    const codes = (await Promise.all([1, 2, 3, 4].map(() => client.unary('x')))).map(({ code }) => code);
    // This includes the calls that were first assigned to the unreachable server.
    expect(codes).toEqual([status.OK, status.OK, status.OK, status.OK]);
  });
});
