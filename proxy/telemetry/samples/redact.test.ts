import { describe, expect, it } from 'vitest';
import { proxyErrors, type ProxyErrorCode } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { redacted } from './redact.ts';

const shown = (more: Partial<RequestRecord>) => redacted(requestTo('shop', more));
const failed = (error: ProxyErrorCode, status: number = proxyErrors[error].status) => ({
  error,
  status,
  errorLayer: proxyErrors[error].layer,
});

describe('a redacted request', () => {
  it.each([
    ['/a?key=secret&b[]=1', '/a?key=***&b[]=***'],
    ['/a?secret', '/a?***'],
    ['/a?c2VjcmV0cw==&c2VjcmV0czE=', '/a?***&***'],
    ['/a;jsessionid=secret/b', '/a;***/b'],
    ['/a#secret', '/a'],
    ['/@me', '/@me'],
    ['http://me:secret@a.test/b', 'a.test/b'],
  ])('shows %s as %s', (target, expected) => {
    expect(shown({ target }).target).toBe(expected);
  });

  it('has only listed headers, no tags and no credentials in its host', () => {
    const request = shown({
      authority: 'me:secret@a.test',
      tags: ['secret'],
      requestHeaders: HeaderList.of(['Cookie', 'secret'], ['Referer', '/?secret'], ['ACCEPT', 'a'], ['Accept', 'b']),
      responseHeaders: HeaderList.of(['Set-Cookie', 'secret'], ['Location', '/?secret'], ['Age', '1']),
    });
    expect(request).toMatchObject({ requestHeaders: [['accept', 'a']], responseHeaders: [['age', '1']] });
    expect(JSON.stringify(request)).not.toContain('secret');
  });

  it.each([
    [
      'filter a: Unexpected token, "{"pin": 12"... is not valid JSON',
      'filter a: Unexpected token, "***"... is not valid JSON',
    ],
    [`filter a: cannot read "${'x'.repeat(300)}"`, 'filter a: cannot read "***"'],
    ['filter a: unknown session c00kievalue.', 'filter a: unknown session ***.'],
    ['filter a: the provider refused the login: queryvalue', 'filter a: the provider refused the login: ***'],
  ])('hides the input that the error of a filter quotes, case %#', (errorDetail, expected) => {
    const request = { target: '/?error=queryvalue', requestHeaders: HeaderList.of(['Cookie', 'id=c00kievalue']) };
    expect(shown({ ...request, ...failed('FilterFailed'), errorDetail }).failure?.detail).toBe(expected);
  });

  it.each([
    ['a 404 of a server', { status: 404 }, null],
    ['a 500 of a server', { status: 500 }, 'error upstream'],
    ['a 500 of a filter', { status: 500, upstreams: [] }, 'error pipeline'],
    ['a response that broke off', failed('UpstreamReset', 200), 'error upstream'],
    ['a filter whose server is down', failed('FilterRejected', 503), 'error pipeline'],
    ['a wrong password', failed('FilterRejected', 401), 'refusal pipeline'],
    ['an unknown version of HTTP', failed('VersionNotSupported'), 'refusal listener'],
    ['a client that left', failed('ClientAbort'), 'refusal listener'],
  ])('classifies %s', (_, more, expected) => {
    const { failure } = shown(more);
    expect(failure === null ? null : `${failure.kind} ${failure.layer}`).toBe(expected);
  });

  it('stays small, whatever the client sends', () => {
    const long = 'x'.repeat(60_000);
    const texts = { method: long, authority: long, requestId: long, errorDetail: long, realIp: long };
    const target = `/${long}?${'a=1&'.repeat(9000)}`;
    const request = shown({
      ...texts,
      ...failed('BadRequest'),
      target,
      requestHeaders: HeaderList.of(['Accept', long]),
    });
    expect(JSON.stringify(request).length).toBeLessThan(3000);
  });
});
