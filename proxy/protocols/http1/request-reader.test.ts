import { Socket } from 'node:net';
import { expect, it } from 'vitest';
import { parserLimits } from '#proxy/protocols/http/limits.ts';
import { detailText } from '#proxy/protocols/exchange/error.ts';
import { MessageParser } from './parser.ts';
import { type ReaderOwner, RequestReader } from './request-reader.ts';

const input = 'POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nbodyGET /b HTTP/1.1\r\nHost: a\r\n\r\n';

it.each([false, true])('keeps nothing in the shared read buffer, wherever a read ends (paused: %s)', (pauses) => {
  for (let split = 1; split < input.length; split++) {
    const parser = new MessageParser('request', parserLimits);
    const seen: (string | Buffer)[] = [];
    let isPaused = pauses;
    const owner: ReaderOwner = {
      takesRequests: true,
      ready: () => !isPaused || seen.length === 0,
      onHead: () => seen.push(parser.target),
      onChunk: (chunk) => seen.push(chunk),
      onFailed: () => expect.unreachable(detailText(parser.failText)),
      onRequestEnd() {},
      onNeedsMore() {},
      onStopped() {},
      goOn() {},
    };
    const reader = new RequestReader(owner, new Socket(), parser);
    for (const text of [input.slice(0, split), input.slice(split)]) {
      const read = Buffer.from(text);
      reader.receiveShared(read);
      read.fill(0);
    }
    isPaused = false;
    reader.goOn();
    expect(seen.join('')).toBe('/abody/b');
  }
});
