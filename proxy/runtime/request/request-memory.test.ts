import { describe, expect, it } from 'vitest';
import { type Script, testPeer } from '#test/support/harness/pipeline-deps.ts';
import { RequestWorld, answer } from '#test/support/gateway/request-world.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { type MemoryRequest, PushBody, requestInMemory } from '#test/support/suites/memory-exchange.ts';
import type { MemoryClient } from '#test/support/suites/memory-exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';

// The request path over an adapter that enforces the rules of an exchange, with streams on both sides.

function send(world: RequestWorld, request: MemoryRequest = {}): MemoryClient {
  return requestInMemory(world.handler, { peer: testPeer, ...request });
}

/** Echoes the request body as the response body, chunk by chunk. */
const echo: Script = (ctx) => answer(200, '', ctx.request?.body ?? null)(ctx);

describe('over an in-memory exchange', () => {
  it('bodies stream through with their trailers', () => {
    const world = new RequestWorld({ scripts: { main: echo } });
    const client = send(world, { method: 'POST', bodyLength: -1 });
    client.send(Buffer.from('one '));
    client.send(Buffer.from('two'));
    expect([client.status, client.text, client.ending]).toEqual([200, 'one two', 'open']);
    client.finish(HeaderList.of(['x-sum', '7']));
    expect([client.ending, client.trailers?.get('x-sum')]).toEqual(['clean', '7']);
    expect(world.record).toMatchObject({ status: 200, error: null });
  });

  it('a client that stops reading applies backpressure to the sender', () => {
    const world = new RequestWorld({ scripts: { main: echo } });
    const client = send(world, { method: 'POST', bodyLength: -1 });
    client.pause();
    client.send(Buffer.from('kept'));
    expect([client.text, client.writable]).toEqual(['', false]);
    client.resume();
    expect(client.text).toBe('kept');
  });

  it('a body over the limit aborts the echo and is recorded as too large', () => {
    const world = new RequestWorld({ scripts: { main: echo }, owner: { clientMaxBodySize: 4 } });
    const client = send(world, { method: 'POST', bodyLength: -1 });
    client.send(Buffer.from('abc'));
    client.send(Buffer.from('de'));
    expect([client.status, client.text, client.ending]).toEqual([200, 'abc', 'broken']);
    expect(world.record).toMatchObject({ error: 'PayloadTooLarge', tags: ['bodyLimit'] });
  });

  it('a parked request is answered whenever the filter decides', () => {
    let wake = (): void => {};
    const world = new RequestWorld({
      scripts: {
        main: (ctx) => {
          const token = ctx.defer();
          wake = () => token.complete(answer(200, '', new BufferBody(Buffer.from('late')))(ctx) as string);
          return token;
        },
      },
    });
    const client = send(world);
    expect([client.status, client.ending]).toEqual([0, 'open']);
    wake();
    expect([client.status, client.text, client.ending]).toEqual([200, 'late', 'clean']);
  });

  it('a client that leaves in the middle of the response cancels its source', () => {
    const source = new PushBody();
    let cancelled = false;
    source.onCancel = () => (cancelled = true);
    const world = new RequestWorld({ scripts: { main: answer(200, '', source) } });
    const client = send(world);
    source.push(Buffer.from('part'));
    client.reset();
    expect(cancelled).toBe(true);
    expect(world.record).toMatchObject({ status: 200, error: 'ClientAbort', errorLayer: 'listener' });
  });

  it('an upgrade hands the tunnel to the filter and its stream to the client', () => {
    const world = new RequestWorld({
      scripts: {
        main: (ctx) => answer(101, '', ctx.request?.tunnel ?? null)(ctx),
      },
    });
    const client = send(world, { upgrade: true });
    expect(client.status).toBe(101);
    client.send(Buffer.from('ping'));
    expect(client.text).toBe('ping');
    expect(world.records).toEqual([]);
    client.finish();
    expect(world.record).toMatchObject({ status: 101, error: null });
  });

  it('interim responses reach the client before the final response', () => {
    const world = new RequestWorld({
      scripts: {
        main: (ctx) => {
          ctx.inform(103, HeaderList.of(['link', '</a>']));
          return answer(200)(ctx);
        },
      },
    });
    const client = send(world);
    expect(client.informs.map(({ status }) => status)).toEqual([103]);
    expect(client.status).toBe(200);
  });

  it('HEAD gets the head, and the body is cancelled', () => {
    const body = new PushBody();
    let cancelled = false;
    body.onCancel = () => (cancelled = true);
    const client = send(new RequestWorld({ scripts: { main: answer(200, '', body) } }), { method: 'HEAD' });
    expect([client.status, client.ending, cancelled]).toEqual([200, 'clean', true]);
  });
});
