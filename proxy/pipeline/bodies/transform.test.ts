import { randomBytes } from 'node:crypto';
import { createGunzip, createGzip, gunzipSync, gzipSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import { BodyProbe, SinkProbe } from '#test/support/harness/body-probe.ts';
import { testRequest } from '#test/support/harness/pipeline-deps.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { PipelineResponse } from '../filter.ts';
import { transformRequest, transformResponse } from './transform.ts';

interface Whole {
  readonly error: ProxyError | null;
  readonly data: Buffer;
  readonly trailers: HeaderList | null;
}

function read(body: Body | null): Promise<Whole> {
  if (body === null) throw new Error('no body');
  return new Promise((resolve) => {
    readWhole(body, 10_000_000, (error, data, trailers) => resolve({ error, data, trailers }));
  });
}

function response(body: Body | null, fields: Record<string, string> = {}, status = 200): PipelineResponse {
  return { status, reason: '', headers: HeaderList.of(...Object.entries(fields)), body };
}

function fieldsOf({ headers }: { readonly headers: HeaderList }): Record<string, string> {
  return Object.fromEntries(headers.names.map((name, i) => [name, headers.values[i] as string]));
}

const upperCase = { chunk: (data: Buffer) => Buffer.from(data.toString().toUpperCase()) };

describe('a transformed response', () => {
  it('streams through zlib, with its trailers', async () => {
    const text = Buffer.from('abc'.repeat(100_000));
    const answer = response(new BufferBody(text, HeaderList.of(['X-Sum', '7'], ['Content-Digest', 'sha-256=:a:'])));
    expect(transformResponse(answer, () => createGzip())).toBe(true);
    expect(answer.body?.length).toBe(-1);
    const { error, data, trailers } = await read(answer.body);
    expect(error).toBeNull();
    expect(gunzipSync(data).equals(text)).toBe(true);
    expect(trailers?.names).toEqual(['X-Sum']);
  });

  it('drops the headers that described the original bytes', () => {
    const answer = response(new BufferBody(Buffer.from('abc')), {
      'Content-Length': '3',
      'Content-Type': 'text/plain',
      ETag: '"1"',
      'Accept-Ranges': 'bytes',
      'Repr-Digest': 'sha-256=:a:',
      'Content-MD5': 'a',
      Trailer: 'Content-Digest, X-Sum',
      'Last-Modified': 'Mon, 01 Jan 2024 00:00:00 GMT',
    });
    transformResponse(answer, upperCase);
    expect(fieldsOf(answer)).toEqual({
      'Content-Type': 'text/plain',
      ETag: 'W/"1"',
      Trailer: 'X-Sum',
      'Last-Modified': 'Mon, 01 Jan 2024 00:00:00 GMT',
    });
  });

  it('has no validators if the origin cannot know when the content changes', () => {
    const answer = response(new BufferBody(Buffer.from('abc')), { ETag: 'W/"1"', 'Last-Modified': 'x', A: 'b' });
    transformResponse(answer, upperCase, 'drop');
    expect(fieldsOf(answer)).toEqual({ A: 'b' });
  });

  it.each([
    ['a part', 206, new BufferBody(Buffer.from('abc')), { 'Content-Range': 'bytes 0-2/9', 'Content-Length': '3' }],
    ['a tunnel', 101, new BufferBody(Buffer.from('abc')), { Upgrade: 'websocket' }],
    ['an empty response', 200, null, { 'Content-Length': '0', ETag: '"1"' }],
    ['204', 204, null, { ETag: '"1"' }],
  ])('stays as it is when it is %s', (_, status, body, fields) => {
    const answer = response(body, fields, status);
    expect(transformResponse(answer, upperCase)).toBe(false);
    expect([answer.body, fieldsOf(answer)]).toEqual([body, fields]);
  });

  it.each([
    ['HEAD', 200, { 'Content-Length': '3', ETag: '"1"' }],
    ['a conditional request', 304, { ETag: '"1"' }],
  ])('has the same head when it answers %s', (_, status, fields) => {
    const answer = response(null, fields, status);
    expect(transformResponse(answer, upperCase)).toBe(true);
    expect(fieldsOf(answer)).toEqual({ ETag: 'W/"1"' });
  });
});

describe('a transformed request', () => {
  it('goes through a function for each chunk and for the end', async () => {
    const request = testRequest('/', { body: new BufferBody(Buffer.from('abc')) });
    request.headers.set('Content-Length', '3');
    transformRequest(request, { ...upperCase, end: () => Buffer.from('!') });
    expect(request.headers.has('content-length')).toBe(false);
    expect((await read(request.body)).data.toString()).toBe('ABC!');
  });

  it('gives the client 400 when it cannot be read', async () => {
    const request = testRequest('/', { body: new BufferBody(Buffer.from('this is not gzip')) });
    transformRequest(request, () => createGunzip());
    expect((await read(request.body)).error).toMatchObject({ code: 'BadRequest', status: 400 });
  });

  it('is not treated as complete if it is truncated', async () => {
    const half = gzipSync(Buffer.from('abc'.repeat(1000))).subarray(0, 20);
    const request = testRequest('/', { body: new BufferBody(half) });
    transformRequest(request, () => createGunzip());
    expect((await read(request.body)).error).toMatchObject({ code: 'BadRequest' });
  });

  it('stays unchanged if it has no body or a partial body', () => {
    expect(transformRequest(testRequest(), upperCase)).toBe(false);
    const part = testRequest('/', { body: new BufferBody(Buffer.from('abc')) });
    part.headers.set('Content-Range', 'bytes 0-2/9');
    expect(transformRequest(part, upperCase)).toBe(false);
  });
});

describe('a body that flows through a stream', () => {
  function streamed(source: Body) {
    const stream = createGunzip({ chunkSize: 1024 });
    const answer = response(source);
    transformResponse(answer, () => stream);
    return { body: answer.body as Body, stream };
  }

  it('pauses its source while its reader waits, and resumes it afterwards', async () => {
    const source = new BodyProbe();
    const { body, stream } = streamed(source);
    const sink = new SinkProbe();
    body.pause();
    body.start(sink);
    const data = gzipSync(randomBytes(200_000));
    for (let at = 0; at < data.length; at += 1000) source.sink?.chunk(data.subarray(at, at + 1000));
    expect(source.calls).toContain('pause');
    expect(sink.got).toEqual([]);
    const drained = new Promise((resolve) => stream.once('drain', resolve));
    body.resume();
    await drained;
    expect(source.calls.at(-1)).toBe('resume');
    body.cancel(null);
    expect([source.cancels, stream.destroyed]).toEqual([1, true]);
  });

  it('ends the stream when its source fails', () => {
    const source = new BodyProbe();
    const { body, stream } = streamed(source);
    const sink = new SinkProbe();
    body.start(sink);
    source.sink?.error({ code: 'UpstreamReset' } as ProxyError);
    expect([sink.got, stream.destroyed]).toEqual([['error UpstreamReset'], true]);
  });

  it('fails when the stream closes prematurely', async () => {
    const source = new BodyProbe();
    const { body, stream } = streamed(source);
    const whole = read(body);
    stream.destroy();
    expect((await whole).error).toMatchObject({ code: 'UpstreamProtocol' });
    expect(source.cancels).toBe(1);
  });
});
