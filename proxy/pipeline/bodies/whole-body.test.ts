import { describe, expect, it } from 'vitest';
import { BodyProbe, SinkProbe } from '#test/support/harness/body-probe.ts';
import { testRequest } from '#test/support/harness/pipeline-deps.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { PipelineResponse } from '../filter.ts';
import { maxWholeBody, replaceRequestBody, wholeRequest, wholeResponse } from './whole-body.ts';

function answerWith(body: BodyProbe): PipelineResponse {
  return { status: 200, reason: '', headers: new HeaderList(), body };
}

/** Records the arguments of `done` as text. */
function outcome(got: string[]) {
  return (error: ProxyError | null, data: Buffer) => got.push(error === null ? data.toString() : error.code);
}

describe('a body that is read whole', () => {
  it('is read once and put back for later readers', () => {
    const body = new BodyProbe();
    const request = testRequest('/', { body });
    const got: string[] = [];
    wholeRequest(request, outcome(got));
    expect(request.body).toBeNull();
    body.push('ab');
    body.push('cd');
    body.sink?.end(null);
    wholeRequest(request, outcome(got));
    expect(got).toEqual(['abcd', 'abcd']);
    const sink = new SinkProbe();
    request.body?.start(sink);
    expect(sink.got).toEqual(['abcd', 'end']);
    expect(request.body?.length).toBe(4);
  });

  it('keeps trailers', () => {
    const body = new BodyProbe();
    const response = answerWith(body);
    wholeResponse(response, () => {});
    const trailers = HeaderList.of(['x-sum', '1']);
    body.push('a');
    body.sink?.end(trailers);
    let seen: HeaderList | null = null;
    response.body?.start({ chunk() {}, end: (list) => (seen = list), error() {} });
    expect(seen).toBe(trailers);
  });

  it('is empty without a body', () => {
    const got: string[] = [];
    wholeRequest(testRequest(), outcome(got));
    expect(got).toEqual(['']);
  });

  it.each([
    ['declared', new BodyProbe(maxWholeBody + 1)],
    ['counted', new BodyProbe()],
  ])('causes 413 for a request over 4 MiB (%s)', (_, body) => {
    const request = testRequest('/', { body });
    const errors: (ProxyError | null)[] = [];
    wholeRequest(request, (error) => errors.push(error));
    body.sink?.chunk(Buffer.alloc(maxWholeBody));
    body.sink?.chunk(Buffer.alloc(1));
    expect(errors).toHaveLength(1);
    expect(errors[0]).toMatchObject({ code: 'PayloadTooLarge', status: 413 });
    expect(body.cancels).toBe(1);
    const later = new SinkProbe();
    request.body?.start(later);
    expect(later.got).toEqual(['error PayloadTooLarge']);
  });

  it('causes 500 for a response over the limit, and the upstream is blamed', () => {
    const body = new BodyProbe();
    const errors: (ProxyError | null)[] = [];
    wholeResponse(answerWith(body), (error) => errors.push(error), 3);
    body.push('abcd');
    expect(errors[0]).toMatchObject({ code: 'UpstreamTooLarge', status: 500, source: 'upstream' });
  });

  it('reports its own cause if it is aborted', () => {
    const body = new BodyProbe();
    const got: string[] = [];
    wholeResponse(answerWith(body), outcome(got));
    body.push('a');
    body.sink?.error(new ProxyError('UpstreamReset', 'reset'));
    expect(got).toEqual(['UpstreamReset']);
  });
});

describe('a request whose body is replaced', () => {
  it('has the new bytes, and no field that described the original bytes', () => {
    const former = new BodyProbe();
    const headers = HeaderList.of(
      ['Content-Type', 'text/plain'],
      ['Content-Length', '3'],
      ['Content-Encoding', 'gzip'],
      ['Content-Digest', 'sha-256=:x:'],
      ['Content-MD5', 'x'],
      ['Trailer', 'x-sum'],
    );
    const request = testRequest('/', { body: former, headers });
    replaceRequestBody(request, Buffer.from('new'));
    const sink = new SinkProbe();
    request.body?.start(sink);
    expect([former.cancels, sink.got, headers.names]).toEqual([1, ['new', 'end'], ['Content-Type']]);
    replaceRequestBody(request, Buffer.alloc(0));
    expect(request.body).toBeNull();
  });
});
