// gRPC calls that a snippet's rewrite hands to another route, of the same Ingress or of another one.

import { once } from 'node:events';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { service } from '#test/support/fixtures/ingress-manifests.ts';
import { nginxIngress, startNginxWorld } from '#test/support/gateway/nginx-world.ts';
import { EchoClient, EchoServer, endOf, Metadata, status } from '#test/support/servers/grpc-echo.ts';

const [former, echo] = [await EchoServer.start('former'), await EchoServer.start('echo')];
const grpc = { 'backend-protocol': 'GRPC', 'proxy-body-size': '0' };
const rewriting = { ...grpc, 'configuration-snippet': 'rewrite ^/old/(.*) /$1 last;' };
const gateway = await startNginxWorld(
  [
    ...service('former', former.port),
    ...service('echo', echo.port),
    nginxIngress('same', rewriting, { paths: { '/old': 'former', '/test.Echo': 'echo' } }),
    nginxIngress('other', rewriting, { paths: { '/old': 'former' } }),
    nginxIngress('target', grpc, { host: 'other', paths: { '/test.Echo': 'echo' } }),
    ...['same', 'other'].map((host) =>
      nginxIngress(
        `${host}-shut`,
        { ...grpc, 'allowlist-source-range': '10.0.0.0/8' },
        { host, paths: { '/shut': 'echo' } },
      ),
    ),
  ],
  { 'nginx-snippets': 'true' },
);
beforeEach(() => void (former.calls = echo.calls = 0));
afterAll(async () => {
  for (const each of [gateway, former, echo]) await each[Symbol.asyncDispose]();
});

const bytes = (message: Buffer): Buffer => message;

describe.each(['same', 'other'])('a call that is routed again (%s Ingress)', (host) => {
  const client = EchoClient.open(gateway.http, null, '127.0.0.1', { 'grpc.default_authority': host });
  const open = (method: string) => client.makeBidiStreamRequest(`/old/test.Echo/${method}`, bytes, bytes);
  const unary = (message: string, fields = {}, path = '/old/test.Echo/Unary') =>
    client.unary(message, Metadata.fromHttp2Headers(fields), path, 600_000);
  afterAll(() => client.close());

  it.each([2, 5_000_000])(
    'is sent once with its metadata and deadline, and gets its trailers: %i bytes',
    async (size) => {
      const { code, messages, trailer } = await unary('a'.repeat(size), { 'x-tag': 'b' });
      expect([code, messages.join().length, trailer.get('x-tag')]).toEqual([status.OK, size, ['b']]);
      expect(Number(trailer.get('left'))).toBeLessThan(700_000);
      expect([former.calls, echo.calls]).toEqual([0, 1]);
    },
  );

  it('gets the status of a failure, and is not repeated', async () => {
    expect((await unary('a', { 'x-status': String(status.UNAVAILABLE) })).code).toBe(status.UNAVAILABLE);
    expect([former.calls, echo.calls]).toEqual([0, 1]);
  });

  it.each([
    ['Collect', ['a', 'b', 'c'], ['abc']],
    ['Count', ['3'], ['1', '2', '3']],
  ])('streams in one direction: %s', async (method, sent, messages) => {
    const call = open(method);
    for (const message of sent) call.write(Buffer.from(message));
    expect(await endOf(call.end())).toMatchObject({ code: status.OK, messages });
    expect([former.calls, echo.calls]).toEqual([0, 1]);
  });

  it('streams in both directions at once, until the client cancels', async () => {
    const [call, cancelled] = [open('Chat'), echo.cancelled];
    const ended = endOf(call);
    for (const message of ['a', 'b']) {
      call.write(Buffer.from(message));
      await once(call, 'data');
    }
    call.cancel();
    await echo.untilCancelled(cancelled + 1);
    expect([(await ended).messages, former.calls, echo.calls]).toEqual([['a', 'b'], 0, 1]);
  });

  it.each([
    ['/old/shut/Unary', status.PERMISSION_DENIED],
    ['/old/unknown/Unary', status.UNIMPLEMENTED],
  ])('gets a gRPC status if the new path is refused: %s', async (path, code) => {
    expect([(await unary('a', {}, path)).code, former.calls, echo.calls]).toEqual([code, 0, 0]);
  });
});
