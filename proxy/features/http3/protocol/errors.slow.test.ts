// The error codes of RFC 9114 and 9204, as quic-go receives them.

import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { frame, get, headers, pseudo, responseOf } from '#test/support/clients/http3-frames.ts';
import { RawQuic } from '#test/support/clients/quic-client.ts';
import { answer } from '#test/support/harness/http1-harness.ts';
import { type Http3Listener, startHttp3 } from '#test/support/harness/http3-listener.ts';
import { readWhole } from '#proxy/protocols/exchange/body.ts';
import { errorCode as code, varints } from './frames.ts';

const quic = new RawQuic();
const late = Promise.withResolvers<string>();
const begun = Promise.withResolvers<void>();
let server: Http3Listener;

beforeAll(async () => {
  server = await startHttp3({
    limits: { headerTimeout: 5000 },
    handler(exchange) {
      if (exchange.head.target === '/never') return;
      if (exchange.head.target === '/empty') begun.resolve();
      if (exchange.head.target === '/early' && exchange.body !== null) {
        readWhole(exchange.body, 1000, (_error, data) => late.resolve(data.toString()));
        return answer(exchange, 'early');
      }
      if (exchange.body === null) return answer(exchange, 'no body');
      readWhole(exchange.body, 1000, (error, data, trailers) => {
        if (error === null) answer(exchange, `${data.toString()} ${trailers?.get('x') ?? ''}`);
      });
    },
  });
});

afterAll(async () => {
  quic[Symbol.dispose]();
  await server.listener.close();
});

const dial = () => quic.dial({ address: server.address, name: 'a.test' });
const all = (...parts: Buffer[]) => Buffer.concat(parts);
const hex = (text: string) => Buffer.from(text, 'hex');
const post = (...more: [string, string][]) => headers(...pseudo('POST'), ...more);
const control = all(varints(0), frame(4));

describe('a valid request', () => {
  it('may arrive byte by byte, with unknown frames and trailers', async () => {
    const bytes = all(
      frame(0x21, 'x'),
      post(),
      frame(0, 'ab'),
      frame(0),
      frame(0, 'c'),
      headers(['x', 'y']),
      frame(0x40),
    );
    const stream = await quic.send(await dial(), Buffer.alloc(0), { end: false });
    for (const [at, byte] of bytes.entries()) await quic.write(stream, Buffer.of(byte), at === bytes.length - 1);
    expect(responseOf(await quic.run('read', stream))).toMatchObject({ ':status': '200', body: 'abc y' });
  });

  it('is read to its end after an early response', async () => {
    const stream = await quic.send(await dial(), all(headers(...pseudo('POST', '/early')), frame(0, 'a')), {
      end: false,
    });
    expect(responseOf(await quic.run('read', stream))['body']).toBe('early');
    await quic.write(stream, frame(0, 'b'), true);
    expect(await late.promise).toBe('ab');
  });

  it('has no body if the end of a GET comes later', async () => {
    const connection = await dial();
    const stream = await quic.send(connection, get(), { end: false });
    await quic.ask(connection, get());
    await quic.write(stream, Buffer.alloc(0), true);
    expect(responseOf(await quic.run('read', stream))['body']).toBe('no body');
  });

  it('has an empty body if the end of a request with another method comes later', async () => {
    const stream = await quic.send(await dial(), headers(...pseudo('PURGE', '/empty')), { end: false });
    await begun.promise;
    await quic.write(stream, Buffer.alloc(0), true);
    expect(responseOf(await quic.run('read', stream))).toMatchObject({ ':status': '200', body: ' ' });
  });

  it('may come with unknown streams and settings, and idle QPACK instructions', async () => {
    const connection = await dial();
    const streams = [
      all(varints(0), frame(4, varints(0x21, 7)), frame(13, varints(8))),
      hex('0220'),
      hex('03447f8001'),
      hex('21ff'),
    ];
    for (const data of streams) await quic.send(connection, data, { uni: true, end: false });
    expect(responseOf(await quic.ask(connection, get()))[':status']).toBe('200');
  });
});

describe('a fault of one request', () => {
  it.each<[string, Buffer, number]>([
    ['an upper-case name', headers(...pseudo(), ['Accept', '*/*']), code.messageError],
    ['no :path', headers(...pseudo().slice(0, 3)), code.messageError],
    ['a repeated pseudo-field', headers(...pseudo(), [':path', '/']), code.messageError],
    ['a late pseudo-field', headers(['a', 'b'], ...pseudo()), code.messageError],
    ['extended CONNECT', headers([':protocol', 'websocket'], ...pseudo('CONNECT')), code.messageError],
    ['Connection', headers(...pseudo(), ['connection', 'close']), code.messageError],
    ['Transfer-Encoding', post(['transfer-encoding', 'chunked']), code.messageError],
    ['a line break in a value', headers(...pseudo(), ['a', 'b\r\nc: d']), code.messageError],
    ['Content-Length without DATA', post(['content-length', '1']), code.messageError],
    ['too much DATA', all(post(['content-length', '1']), frame(0, 'ab')), code.messageError],
    ['too little DATA', all(post(['content-length', '3']), frame(0, 'ab')), code.messageError],
    ['a pseudo-field in trailers', all(post(), headers([':path', '/'])), code.messageError],
    ['no request', Buffer.alloc(0), code.requestIncomplete],
  ])('resets only its stream: %s', async (_, request, expected) => {
    const connection = await dial();
    expect(await quic.ask(connection, request)).toMatchObject({ error: 'stream', code: expected });
    expect(responseOf(await quic.ask(connection, get()))[':status']).toBe('200');
  });

  it.each<[string, Buffer]>([
    ['431', headers(...pseudo(), ['cookie', 'x'.repeat(70_000)])],
    ['414', get(`/${'x'.repeat(20_000)}`)],
    ['400', headers(...pseudo(), ['host', 'b.test'])],
  ])('gets %s as over HTTP/2', async (status, request) => {
    expect(responseOf(await quic.ask(await dial(), request))[':status']).toBe(status);
  });

  it('ends a head that never completes', async () => {
    const stream = await quic.send(await dial(), get().subarray(0, 10), { end: false });
    expect(await quic.run('read', stream)).toMatchObject({ error: 'stream', code: code.requestIncomplete });
  });
});

describe('a fault of the connection', () => {
  it.each<[string, Buffer, number]>([
    ['DATA before HEADERS', frame(0, 'a'), code.frameUnexpected],
    ['DATA after trailers', all(post(), headers(['x', 'y']), frame(0, 'a')), code.frameUnexpected],
    ['SETTINGS', frame(4), code.frameUnexpected],
    ['PUSH_PROMISE', frame(5, 'a'), code.frameUnexpected],
    ['a frame of HTTP/2', frame(8, 'a'), code.frameUnexpected],
    ['a truncated frame', get().subarray(0, 10), code.frameError],
    ['a Required Insert Count', frame(1, hex('0100d1')), code.decompressionFailed],
    ['a dynamic index', frame(1, hex('000080')), code.decompressionFailed],
    ['a static index that does not exist', frame(1, hex('0000ff24')), code.decompressionFailed],
    ['invalid Huffman code', frame(1, hex('00005181ff')), code.decompressionFailed],
    ['empty frames without end', all(post(), Buffer.alloc(4000)), code.excessiveLoad],
  ])('on a request stream: %s', async (_, request, expected) => {
    const connection = await dial();
    await quic.send(connection, request);
    expect(await quic.run('closed', connection.id)).toMatchObject({ error: 'connection', code: expected });
  });

  it.each<[string, Buffer[], number]>([
    ['no SETTINGS', [all(varints(0), frame(7, varints(0)))], code.missingSettings],
    ['a second SETTINGS', [all(control, frame(4))], code.frameUnexpected],
    ['DATA', [all(control, frame(0, 'a'))], code.frameUnexpected],
    ['a setting of HTTP/2', [all(varints(0), frame(4, varints(2, 0)))], code.settingsError],
    ['a repeated setting', [all(varints(0), frame(4, varints(6, 1, 6, 1)))], code.settingsError],
    ['half a setting', [all(varints(0), frame(4, varints(6)))], code.frameError],
    ['CANCEL_PUSH', [all(control, frame(3, varints(0)))], code.idError],
    ['a shrinking MAX_PUSH_ID', [all(control, frame(13, varints(2)), frame(13, varints(1)))], code.idError],
    ['a second control stream', [control, control], code.streamCreationError],
    ['a push stream', [varints(1)], code.streamCreationError],
    ['a dynamic table', [hex('0221')], code.encoderStreamError],
    ['an acknowledgement', [hex('0380')], code.decoderStreamError],
  ])('on other streams: %s', async (_, streams, expected) => {
    const connection = await dial();
    for (const data of streams) await quic.send(connection, data, { uni: true, end: false });
    expect(await quic.run('closed', connection.id)).toMatchObject({ error: 'connection', code: expected });
  });

  it('is reported when the client ends either control stream', async () => {
    const [first, second] = [await dial(), await dial()];
    await quic.send(first, control, { uni: true });
    await quic.run('stop', (await quic.run('acceptUni', second.id)).id, { code: code.noError });
    for (const { id } of [first, second]) expect((await quic.run('closed', id)).code).toBe(code.closedCriticalStream);
  });

  it('is reported for a flood of stream resets', async () => {
    const connection = await dial();
    for (let round = 0; round < 40; round++) {
      const streams = await Promise.all(Array.from({ length: 50 }, () => quic.send(connection, get('/never'))));
      await Promise.all(
        streams.filter((id) => id !== 0).map((id) => quic.run('stop', id, { code: code.requestCancelled })),
      );
    }
    expect((await quic.run('closed', connection.id)).code).toBe(code.excessiveLoad);
  });
});
