import { afterEach, describe, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { startHttp1, type Http1Harness, type Http1Options } from '#test/support/harness/http1-harness.ts';
import { get, post } from '#test/support/clients/http2-peer.ts';
import { errorCode, frameType } from './frames.ts';

let harness: Http1Harness;
const early =
  (status: number): NonNullable<Http1Options['handler']> =>
  (exchange) =>
    exchange.respond({ status, reason: '', headers: new HeaderList() }, null);

afterEach(async () => {
  await harness[Symbol.asyncDispose]();
});

describe('a response that is sent before its request has ended', () => {
  it('resets the stream with NO_ERROR if the body does not end', async () => {
    harness = await startHttp1({ handler: early(413), limits: { lingerTimeout: 50 } });
    const client = harness.http2().hello();
    client.headers(1, [...post, ['content-length', '1000000']], 0).data(1, 'x');
    await client.until(() => client.resetCode(1) !== -1);
    expect([client.status(1), client.resetCode(1)]).toEqual([413, errorCode.noError]);
    // Data still in flight for that stream is not an error.
    await client.data(1, 'yy').headers(3, get).untilDone(3);
    expect(client.goaway).toBe(-1);
  });

  // A reset right after the response makes curl 7.88 discard the response.
  it('leaves the client time to read it, whatever it is sending', async () => {
    harness = await startHttp1({ handler: early(413), limits: { lingerTimeout: 600_000 } });
    const client = harness.http2().hello();
    const piece = 'x'.repeat(16_000);
    client.headers(1, [...post, ['content-length', '160000']], 0).data(1, piece);
    await client.untilDone(1);
    for (let sent = 2; sent <= 10; sent++) client.data(1, piece, sent === 10);
    await client.headers(3, [...post, ['expect', '100-continue']], 0).untilDone(3);
    await client.headers(5, get).untilDone(5);
    expect([client.status(1), client.status(3), client.resetCode(1), client.resetCode(3)]).toEqual([413, 413, -1, -1]);
    expect(client.of(frameType.windowUpdate, 1)).toEqual([]);
  });

  it('drains a short remainder of the body', async () => {
    harness = await startHttp1({ handler: early(200) });
    const client = harness
      .http2()
      .hello()
      .headers(1, [...post, ['content-length', '10']], 0);
    await client.untilDone(1);
    await client.data(1, '0123456789', true).headers(3, get).untilDone(3);
    expect([client.resetCode(1), client.goaway]).toEqual([-1, -1]);
  });
});
