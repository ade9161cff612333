import { describe, expect, it } from 'vitest';
import { exchange, okAnswer, origin, TestConnection } from '#test/support/clients/client-connection.ts';
import { answer, startRawOrigin } from '#test/support/servers/raw-origin.ts';

describe('the response', () => {
  it('arrives with its head, body and the gateway in Via, and frees the connection', async () => {
    const text =
      'HTTP/1.1 201 Made\r\nDate: Mon, 01 Jan 2024 00:00:00 GMT\r\nContent-Length: 2\r\nSet-Cookie: a\r\nSet-Cookie: b\r\n\r\nok';
    const { received, reused } = await exchange(text);
    expect(received.responseHead?.reason).toBe('Made');
    expect([received.status, received.text]).toEqual([201, 'ok']);
    expect(received.headers.getAll('set-cookie')).toEqual(['a', 'b']);
    expect(received.headers.get('date')).toBe('Mon, 01 Jan 2024 00:00:00 GMT');
    expect(received.headers.get('via')).toBe('1.1 easegress');
    expect(received.headers.get('server')).toBe('easegress');
    expect(reused).toBe(true);
  });

  it("keeps the origin's own Server field", async () => {
    const { received } = await exchange('HTTP/1.1 200 OK\r\nServer: origin/1\r\nContent-Length: 0\r\n\r\n');
    expect(received.headers.getAll('server')).toEqual(['origin/1']);
  });

  it('loses hop-by-hop fields and those that Connection names', async () => {
    const { received } = await exchange(
      'HTTP/1.1 200 OK\r\nConnection: x-s\r\nX-S: 1\r\nKeep-Alive: timeout=99\r\nX-K: 1\r\nContent-Length: 0\r\n\r\n',
    );
    expect(received.headers.names).toEqual(['X-K', 'Content-Length', 'Via', 'Server']);
  });

  it("loses the origin's Proxy-Authenticate field", async () => {
    const { received } = await exchange(
      'HTTP/1.1 407 Proxy Authentication Required\r\nProxy-Authenticate: Basic\r\nContent-Length: 0\r\n\r\n',
    );
    expect([received.status, received.headers.names]).toEqual([407, ['Content-Length', 'Via', 'Server']]);
  });

  it('leaves the connection usable for several requests in a row', async () => {
    await using raw = await origin(okAnswer);
    const client = await new TestConnection().open(raw);
    for (let i = 0; i < 3; i++) expect((await client.send().finished()).text).toBe('ok');
    expect(raw.connections.length).toBe(1);
    expect([client.frees, client.connection.served]).toEqual([3, 3]);
  });

  it.each([
    ['HEAD', 200, 'HTTP/1.1 200 OK\r\nContent-Length: 1000\r\n\r\n', '1000'],
    ['GET', 304, 'HTTP/1.1 304 Not Modified\r\nContent-Length: 1000\r\n\r\n', '1000'],
    ['GET', 204, 'HTTP/1.1 204 No Content\r\n\r\n', undefined],
    ['HEAD', 200, 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n', undefined],
  ])('has no body for %s %i, and consumes nothing of the next response', async (method, status, first, length) => {
    let count = 0;
    await using raw = await startRawOrigin((connection) => {
      connection.onRequest(() => connection.send(count++ === 0 ? first : okAnswer));
    });
    const client = await new TestConnection().open(raw);
    const received = await client.send({ method }).finished();
    expect([received.status, received.source, received.headers.get('content-length')]).toEqual([status, null, length]);
    expect((await client.send().finished()).text).toBe('ok');
    expect(raw.connections.length).toBe(1);
  });

  it('may be chunked, with trailers', async () => {
    const { received, reused } = await exchange(
      'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2;a=b\r\nok\r\n3\r\nabc\r\n0\r\nX-Tr: 1\r\n\r\n',
    );
    expect([received.text, received.trailers?.get('x-tr'), received.source?.length]).toEqual(['okabc', '1', -1]);
    expect(received.headers.has('transfer-encoding')).toBe(false);
    expect(reused).toBe(true);
  });

  it('holds no read buffer of its own if it may stay idle for hours', async () => {
    const head = 'HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\n';
    await using raw = await origin(head + 'x'.repeat(30_000));
    const [one, other] = [await new TestConnection().open(raw), await new TestConnection().open(raw)];
    for (const client of [one, other]) await client.send().until(({ text }) => text.length === 30_000);
    const next = ({ connection: { onread } }: TestConnection): unknown =>
      typeof onread.buffer === 'function' ? onread.buffer() : null;
    expect(next(one) === next(other)).toBe(true);
  });

  it('may last until the origin closes, and then the connection is not reused', async () => {
    const { received, reused } = await exchange('HTTP/1.1 200 OK\r\n\r\nall of it', (connection) => connection.end());
    expect([received.text, received.ended, received.bodyError]).toEqual(['all of it', true, null]);
    expect(reused).toBe(false);
  });

  it('fails if the origin resets during a body that is delimited by close', async () => {
    await using raw = await origin('HTTP/1.1 200 OK\r\n\r\npart');
    const client = await new TestConnection().open(raw);
    const received = client.send();
    await received.until((each) => each.text === 'part');
    raw.connections[0]?.reset();
    expect((await received.finished()).bodyError?.code).toBe('UpstreamReset');
  });

  it.each([
    ['Content-Length', 'HTTP/1.1 200 OK\r\nContent-Length: 10\r\n\r\nabc'],
    ['half a chunk', 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\nA\r\nabc'],
    ['no last chunk', 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n'],
  ])('never ends cleanly when it is truncated: %s', async (_name, text) => {
    const { received, client } = await exchange(text, (connection) => connection.end());
    expect([received.status, received.text, received.ended]).toEqual([200, 'abc', false]);
    expect(received.bodyError?.code).toBe('UpstreamReset');
    expect(client.doneWith.map((error) => error?.code)).toEqual(['UpstreamReset']);
  });

  it.each([
    ['garbage', 'garbage\r\n\r\n'],
    [
      'both framings',
      'HTTP/1.1 200 OK\r\nContent-Length: 3\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n0\r\n\r\n',
    ],
    ['two lengths', 'HTTP/1.1 200 OK\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\nok'],
    ['a space before the colon of a length', 'HTTP/1.1 200 OK\r\nContent-Length : 2\r\n\r\nok'],
    ['a folded length', 'HTTP/1.1 200 OK\r\nContent-Length:\r\n 2\r\n\r\nok'],
    ['an unknown coding', 'HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip\r\n\r\nok'],
    ['101 unasked', 'HTTP/1.1 101 Switching Protocols\r\nUpgrade: x\r\nConnection: upgrade\r\n\r\n'],
  ])('is a 502 if it is ambiguous: %s', async (_name, text) => {
    const { received, reused, closed } = await exchange(text);
    expect([received.failure?.code, received.failure?.status]).toEqual(['UpstreamProtocol', 502]);
    expect([reused, closed]).toEqual([false, true]);
  });

  it.each([
    ['head', 'HTTP/1.1 200 OK\nContent-Length: 2\n\nok'],
    ['chunk line', 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2 \r\nok\r\n0\r\n\r\n'],
    ['interim response', 'HTTP/1.1 103 Early\n\nHTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nok'],
  ])('is served despite a malformed %s, but its connection is not reused', async (_name, text) => {
    const { received, reused, closed } = await exchange(text);
    expect([received.failure, received.status, reused, closed]).toEqual([null, 200, false, true]);
  });

  it('fails if a chunk is malformed', async () => {
    const { received } = await exchange('HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nokX\r\n0\r\n\r\n');
    expect(received.bodyError?.code).toBe('UpstreamProtocol');
  });

  it('prevents reuse of the connection if extra bytes follow it', async () => {
    const { received, reused, closed } = await exchange(`${okAnswer}HTTP/1.1 200 OK\r\n`);
    expect(received.text).toBe('ok');
    expect([reused, closed]).toEqual([false, true]);
  });

  it('closes an idle connection if the origin sends data on it or closes it', async () => {
    for (const act of ['speak', 'end', 'reset'] as const) {
      await using raw = await origin(okAnswer);
      const client = await new TestConnection().open(raw);
      await client.send().finished();
      const [connection] = raw.connections;
      if (act === 'speak') connection?.send('HTTP/1.1 408 Request Timeout\r\n\r\n');
      else connection?.[act]();
      await client.whenClosed;
      expect(client.connection.usable).toBe(false);
      expect(client.closes).toBe(1);
    }
  });

  it('closes the connection after Connection: close and after HTTP/1.0', async () => {
    for (const head of ['HTTP/1.1 200 OK\r\nConnection: close', 'HTTP/1.0 200 OK']) {
      const { received, reused } = await exchange(`${head}\r\nContent-Length: 2\r\n\r\nok`);
      expect([received.text, reused]).toEqual(['ok', false]);
    }
  });

  it.each([
    ['nothing', '', 'UpstreamReset'],
    ['half a head', 'HTTP/1.1 200 OK\r\nX-A', 'UpstreamProtocol'],
  ])('fails when the origin closes after %s', async (_name, text, code) => {
    const { received } = await exchange(text, (connection) => connection.end());
    expect(received.failure?.code).toBe(code);
  });

  it('indicates whether a lost request may be retried', async () => {
    const { received } = await exchange('', (connection) => connection.reset());
    expect(received.failure?.retry).toBe('idempotent');
    await using raw = await origin(okAnswer);
    const client = await new TestConnection().open(raw);
    const early = client.send();
    // The socket dies in the same turn, before anything was written.
    (client.connection as unknown as { socket: { emit(name: string, error: Error): void } }).socket.emit(
      'error',
      new Error('dead'),
    );
    expect((await early.finished()).failure?.retry).toBe('unsent');
  });

  it('is complete even if it arrives byte by byte', async () => {
    await using raw = await startRawOrigin((connection) => {
      connection.onRequest(() => {
        void (async () => {
          for (const byte of 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nhello\r\n0\r\nX-T: 1\r\n\r\n') {
            connection.send(byte);
            await new Promise((resolve) => setImmediate(resolve));
          }
        })();
      });
    });
    const client = await new TestConnection().open(raw);
    const received = await client.send().finished();
    expect([received.text, received.trailers?.get('x-t'), client.frees]).toEqual(['hello', '1', 1]);
  });

  it('arrives intact if it is long, and no chunk is overwritten', async () => {
    const long = Buffer.alloc(3 * 1024 * 1024);
    for (let i = 0; i < long.length; i++) long[i] = (i * 31 + (i >> 8)) & 255;
    await using raw = await startRawOrigin((connection) => {
      connection.onRequest(() => {
        connection.send(`HTTP/1.1 200 OK\r\nContent-Length: ${long.length}\r\n\r\n`);
        connection.send(long);
      });
    });
    const client = await new TestConnection().open(raw);
    for (let i = 0; i < 2; i++) {
      const received = await client.send().finished();
      expect(Buffer.concat(received.chunks).equals(long)).toBe(true);
    }
    expect(client.frees).toBe(2);
  });
});

describe('memory of a long body', () => {
  function counting(size: number): Buffer {
    const bytes = Buffer.alloc(size);
    for (let i = 0; i < size; i += 4) bytes.writeUInt32LE(i, i);
    return bytes;
  }

  it('is reused once the receiver returns it, and never before', async () => {
    const long = counting(4 * 1024 * 1024);
    await using raw = await startRawOrigin((connection) => {
      connection.onRequest(() => {
        connection.send(`HTTP/1.1 200 OK\r\nContent-Length: ${long.length}\r\n\r\n`);
        connection.send(long);
      });
    });
    const client = await new TestConnection().open(raw);
    const received = client.send({}, { read: false });
    await received.until((each) => each.status === 200);
    const memories = new Set<ArrayBufferLike>();
    const kept: Buffer[] = [];
    let size = 0;
    let wrong = 0;
    let chunks = 0;
    await new Promise<void>((resolve, reject) => {
      received.source?.start({
        chunk(data) {
          if (!data.equals(long.subarray(size, size + data.length))) wrong++;
          size += data.length;
          chunks++;
          memories.add(data.buffer);
          // Every fourth chunk is kept, as by a receiver that needs it for longer.
          if (chunks % 4 === 0) kept.push(data, long.subarray(size - data.length, size));
          else received.source?.recycle?.(data);
        },
        end: () => resolve(),
        error: reject,
      });
    });
    expect([size, wrong]).toEqual([long.length, 0]);
    for (let i = 0; i < kept.length; i += 2) expect(kept[i]?.equals(kept[i + 1] as Buffer)).toBe(true);
    expect(memories.size).toBeLessThan(chunks);
  });

  it.each([4096, 8192, 8193, 16_384])(
    'of %i bytes is at most twice as large, and is only reused once it is returned',
    async (size) => {
      const chunkOf = async (letter: string) => {
        const { received } = await exchange(answer(letter.repeat(size)));
        return { chunk: received.chunks[0] as Buffer, source: received.source };
      };
      const [kept, returned] = [await chunkOf('a'), await chunkOf('b')];
      returned.source?.recycle?.(returned.chunk);
      const next = await chunkOf('c');
      expect(next.chunk.buffer).toBe(returned.chunk.buffer);
      expect(kept.chunk.buffer.byteLength).toBeLessThanOrEqual(2 * size);
      expect([String(kept.chunk), String(next.chunk)]).toEqual(['a'.repeat(size), 'c'.repeat(size)]);
    },
  );

  it('does no harm if it is returned twice or comes from elsewhere', async () => {
    const { received } = await exchange(answer('x'.repeat(40_000)));
    const [chunk] = received.chunks;
    for (let i = 0; i < 3; i++) received.source?.recycle?.(chunk as Buffer);
    received.source?.recycle?.(Buffer.from('foreign'));
    expect(received.text.length).toBe(40_000);
  });
});

describe('the response size limit', () => {
  it('refuses a declared body over the limit before anything is forwarded', async () => {
    const { received } = await exchange(answer('12345'), undefined, {}, { maxBody: 4 });
    expect([received.failure?.code, received.status]).toEqual(['UpstreamTooLarge', 0]);
  });

  it('aborts a body that turns out to be over the limit', async () => {
    const { received } = await exchange(
      'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n4\r\n1234\r\n1\r\n5\r\n0\r\n\r\n',
      undefined,
      {},
      { maxBody: 4 },
    );
    expect([received.text, received.bodyError?.code]).toEqual(['1234', 'UpstreamTooLarge']);
  });

  it('passes a response to HEAD, whatever length it declares', async () => {
    const { received } = await exchange(
      'HTTP/1.1 200 OK\r\nContent-Length: 9999\r\n\r\n',
      undefined,
      { method: 'HEAD' },
      { maxBody: 4 },
    );
    expect([received.status, received.headers.get('content-length')]).toEqual([200, '9999']);
  });
});

describe('interim responses', () => {
  it('are forwarded in order, except for 100', async () => {
    const { received } = await exchange(
      `HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\nHTTP/1.1 199 Odd\r\n\r\n${okAnswer}`,
    );
    expect(received.interim.map(([status]) => status)).toEqual([103, 199]);
    expect(received.interim[0]?.[1].get('link')).toBe('</a>');
    expect(received.text).toBe('ok');
  });

  it('are limited in number', async () => {
    const { received } = await exchange('HTTP/1.1 103 Early Hints\r\n\r\n'.repeat(17));
    expect([received.failure?.code, received.interim.length]).toEqual(['UpstreamProtocol', 16]);
  });
});
