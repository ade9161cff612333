import { describe, expect, it } from 'vitest';
import { BodyProbe } from '#test/support/harness/body-probe.ts';
import { LimitedMessages } from './message-limit.ts';

/** An unmasked frame whose payload is `x` repeated `length` times. */
function frame(first: number, length: number): Buffer {
  const head =
    length < 126
      ? [first, length]
      : length < 65_536
        ? [first, 126, length >> 8, length & 255]
        : [first, 127, 0, 0, 0, 0, 0, length >> 16, (length >> 8) & 255, length & 255];
  return Buffer.concat([Buffer.from(head), Buffer.alloc(length, 'x')]);
}

function limited(limit: number, masked = false) {
  const source = new BodyProbe();
  const got: Buffer[] = [];
  let ended = false;
  let reported = 0;
  const messages = new LimitedMessages(source, { limit, masked, onTooLong: () => reported++ });
  messages.start({ chunk: (data) => got.push(data), end: () => (ended = true), error() {} });
  return {
    messages,
    push: (bytes: Buffer, step = bytes.length): void => {
      for (let at = 0; at < bytes.length; at += step) source.sink?.chunk(bytes.subarray(at, at + step));
    },
    get state(): unknown {
      return [Buffer.concat(got).toString('hex'), ended, reported];
    },
  };
}

const [text, continued, last, ping] = [0x81, 0x01, 0x80, 0x89];
const close1009 = '880203f1';

describe('messages with a limit', () => {
  it.each([1, 2, 3, 7, 1000, 200_000])('pass unchanged, even in parts of %i bytes', (step) => {
    const side = limited(70_000);
    const sent = Buffer.concat([frame(text, 0), frame(text, 5), frame(text, 300), frame(text, 70_000), frame(ping, 3)]);
    side.push(sent, step);
    expect(side.state).toEqual([sent.toString('hex'), false, 0]);
  });

  it('let the reader return the buffers of their source', () => {
    const returned: Buffer[] = [];
    const source = Object.assign(new BodyProbe(), { recycle: (data: Buffer) => returned.push(data) });
    const messages = new LimitedMessages(source, { limit: 10, masked: false, onTooLong() {} });
    messages.start({ chunk: (data) => messages.recycle?.(data), end() {}, error() {} });
    source.sink?.chunk(frame(text, 5));
    expect(returned).toEqual([frame(text, 5)]);
  });

  it.each([1, 4, 1000])('end with 1009 before a message that is too long, in parts of %i bytes', (step) => {
    const side = limited(10);
    side.push(Buffer.concat([frame(text, 10), frame(text, 11), frame(text, 1)]), step);
    expect(side.state).toEqual([`${frame(text, 10).toString('hex')}${close1009}`, true, 1]);
  });

  it('count all frames of a message, and no control frames', () => {
    const side = limited(10);
    const good = Buffer.concat([frame(continued, 5), frame(ping, 100), frame(last, 5), frame(continued, 10)]);
    side.push(Buffer.concat([good, frame(last, 1)]));
    expect(side.state).toEqual([`${good.toString('hex')}${close1009}`, true, 1]);
  });

  it('end after the current frame if the other side has sent too much', () => {
    const side = limited(100, true);
    const sent = frame(text, 10);
    side.push(sent.subarray(0, 5));
    side.messages.close();
    expect(side.state).toEqual([sent.subarray(0, 5).toString('hex'), false, 0]);
    side.push(Buffer.concat([sent.subarray(5), frame(text, 1)]));
    expect(side.state).toEqual([`${sent.toString('hex')}88820000000003f1`, true, 0]);
  });
});
