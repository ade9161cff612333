// Sends one message from each HTTP version to each, and checks what must be the same in every combination. Both sides
// use raw bytes or frames.

import { afterEach, describe, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { startGateway } from '#test/support/gateway/http2-gateway.ts';
import { Http2Origin } from '#test/support/servers/http2-origin.ts';
import { Http2Peer } from '#test/support/clients/http2-peer.ts';
import { RawClient } from '#test/support/clients/raw-client.ts';
import { startRawOrigin } from '#test/support/servers/raw-origin.ts';

let open = new AsyncDisposableStack();
afterEach(async () => {
  await open.disposeAsync();
  open = new AsyncDisposableStack();
});

/** What one side saw of a message. */
interface Message {
  readonly start: string;
  readonly headers: HeaderList;
  readonly body: string;
  readonly trailers: HeaderList;
}

/** Parses an HTTP/1.1 message that has no body, or a chunked body with one chunk. */
function parse(text: string): Message {
  const end = text.indexOf('\r\n\r\n');
  const [start = '', ...lines] = text.slice(0, end).split('\r\n');
  const [, body = '', ...section] = text.slice(end + 4).split('\r\n');
  return { start, headers: fields(lines), body, trailers: fields(section.slice(1)) };
}

function fields(lines: readonly string[]): HeaderList {
  const pairs = lines.filter((line) => line.includes(': ')).map((line) => line.split(': ') as [string, string]);
  return HeaderList.of(...pairs);
}

function framesOf(peer: Http2Peer, stream: number): Message {
  const [head, trailers] = (peer.heads.get(stream) ?? []).filter(({ status }) => status === 0 || status >= 200);
  if (head === undefined) throw new Error('no head');
  const start = head.status === 0 ? `${head.method} ${head.path} ${head.authority}` : String(head.status);
  return { start, headers: head.headers, body: peer.text(stream), trailers: trailers?.headers ?? new HeaderList() };
}

const answerText =
  'HTTP/1.1 103 Early Hints\r\nLink: </a>\r\n\r\n' +
  'HTTP/1.1 200 OK\r\nAlt-Svc: h3=":443"\r\nVia: 1.0 before\r\nSet-Cookie: a\r\nSet-Cookie: b\r\nConnection: x-hop\r\nX-Hop: 1\r\n' +
  'Transfer-Encoding: chunked\r\n\r\n6\r\nanswer\r\n0\r\nX-Sum: 2\r\n\r\n';

function answerFrames(peer: Http2Peer): void {
  peer.headers(
    1,
    [
      [':status', '103'],
      ['link', '</a>'],
    ],
    0,
  );
  const head = [
    ['alt-svc', 'h3=":443"'],
    ['via', '1.0 before'],
    ['set-cookie', 'a'],
    ['set-cookie', 'b'],
  ] as const;
  peer
    .headers(1, [[':status', '200'], ...head], 0)
    .data(1, 'answer')
    .headers(1, [['x-sum', '2']]);
}

/** Returns the request as the origin saw it. */
async function origin(version: string): Promise<{ port: number; seen: () => Promise<Message> }> {
  if (version === '2') {
    const peers = open.use(await Http2Origin.start());
    const seen = async (): Promise<Message> => {
      const peer = await (await peers.request(0, 1)).untilDone(1);
      answerFrames(peer);
      return framesOf(peer, 1);
    };
    return { port: peers.port, seen };
  }
  const raw = open.use(await startRawOrigin((connection) => connection.onRequest(() => connection.send(answerText))));
  const seen = async (): Promise<Message> => {
    await raw.waitForRequests(1);
    const text = raw.connections[0]?.received ?? '';
    const message = parse(text);
    const [method, target] = message.start.split(' ');
    return { ...message, start: `${method} ${target} ${message.headers.get('host')}` };
  };
  return { port: raw.port, seen };
}

/** Sends the request. Returns the response as the client saw it, and the statuses of interim responses. */
function client(version: string, port: number): () => Promise<{ answer: Message; interim: string }> {
  if (version === '2') {
    const peer = open.use(Http2Peer.client(port)).hello();
    const head = [
      [':method', 'POST'],
      [':scheme', 'http'],
      [':path', '/a?b=%20'],
      [':authority', 'a.test:81'],
    ] as const;
    const more = [
      ['te', 'trailers'],
      ['cookie', 'a=1'],
      ['via', '1.0 early'],
      ['x-a', '1'],
      ['x-a', '2'],
      ['cookie', 'b=2'],
    ] as const;
    peer
      .headers(1, [...head, ...more], 0)
      .data(1, 'request')
      .headers(1, [['x-sum', '1']]);
    return async () => {
      await peer.untilDone(1);
      return { answer: framesOf(peer, 1), interim: String(peer.heads.get(1)?.[0]?.status) };
    };
  }
  const raw = open.use(new RawClient(port));
  raw.send(
    'POST /a?b=%20 HTTP/1.1\r\nHost: a.test:81\r\nTE: trailers\r\nConnection: te, x-hop\r\nX-Hop: 1\r\nCookie: a=1; b=2\r\n' +
      'Via: 1.0 early\r\nX-A: 1\r\nX-A: 2\r\nTransfer-Encoding: chunked\r\n\r\n7\r\nrequest\r\n0\r\nX-Sum: 1\r\n\r\n',
  );
  return async () => {
    await raw.untilReceived('2\r\n\r\n');
    const [interim = '', ...rest] = raw.received.split('\r\n\r\n');
    const answer = parse(rest.join('\r\n\r\n'));
    return { answer: { ...answer, start: answer.start.split(' ')[1] ?? '' }, interim: interim.split(' ')[1] ?? '' };
  };
}

const versions = ['1.1', '2'] as const;
const viaOf = { '1.1': '1.1 easegress', 2: '2.0 easegress' } as const;

describe.each(versions)('a message from HTTP/%s', (from) => {
  it.each(versions)('is translated to HTTP/%s', async (to) => {
    const { port: originPort, seen } = await origin(to);
    const gateway = await startGateway(open, {
      server: { port: originPort, protocol: to === '2' ? 'http2' : 'http1' },
    });
    const answered = client(from, gateway.port);
    const request = await seen();
    expect(request.start).toBe('POST /a?b=%20 a.test:81');
    expect([request.body, request.trailers.get('x-sum')]).toEqual(['request', '1']);
    expect([request.headers.getAll('x-a'), request.headers.getAll('cookie')]).toEqual([['1', '2'], ['a=1; b=2']]);
    expect(request.headers.getAll('via')).toEqual(['1.0 early', viaOf[from]]);
    for (const name of ['x-hop', 'connection', 'te', 'content-length']) {
      if (name !== 'connection' || to === '2') expect([name, request.headers.get(name)]).toEqual([name, undefined]);
    }

    const { answer, interim } = await answered();
    expect([interim, answer.start, answer.body, answer.trailers.get('x-sum')]).toEqual(['103', '200', 'answer', '2']);
    expect(answer.headers.getAll('set-cookie')).toEqual(['a', 'b']);
    expect(answer.headers.getAll('via')).toEqual(['1.0 before', viaOf[to]]);
    for (const name of ['alt-svc', 'x-hop', 'content-length']) {
      expect([name, answer.headers.get(name)]).toEqual([name, undefined]);
    }
  });
});
