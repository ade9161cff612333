import { expect, it } from 'vitest';
import type { Context } from '#proxy/pipeline/context.ts';
import type { Exchange } from '#proxy/protocols/exchange/exchange.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import { diagnose } from './diagnose.ts';

const call = {
  upstream: 'a',
  title: 'a',
  endpoint: 'a:80',
  status: 0,
  durationMs: 3000,
  error: 'ClientAbort' as const,
};

it.each([
  ['after a long wait', {}, null, 'Unanswered'],
  ['after its upload', {}, { length: 10 }, 'Unanswered'],
  ['during its upload', {}, { length: 5000 }, undefined],
  ['at once', { durationMs: 40 }, null, undefined],
  ['before a server was chosen', { endpoint: '' }, null, undefined],
  ['after the server has responded', { error: null, status: 200 }, null, undefined],
])('judges the server of a client that leaves %s', (_, changes, body, code) => {
  const record: Partial<RequestRecord> = { status: 499, bytesIn: 200, upstreams: [{ ...call, ...changes }] };
  const sent = { exchange: { body } as Exchange, target: '/' };
  expect(diagnose(record as RequestRecord, {} as Context, sent)?.code).toBe(code);
});

it('names a loop at two of its passes, so that one request does not fill the list of failures', () => {
  const via = (passes: number): HeaderList => {
    const headers = new HeaderList();
    for (let pass = 0; pass < passes; pass++) headers.append('Via', '1.1 easegress');
    return headers;
  };
  const named = Array.from({ length: 92 }, (_, pass) => pass).filter((pass) => {
    const record: Partial<RequestRecord> = {
      status: 431,
      upstreams: [call],
      requestHeaders: via(pass),
      responseHeaders: via(92 - pass),
    };
    return diagnose(record as RequestRecord, {} as Context, { exchange: {} as Exchange, target: '/' });
  });
  expect(named).toEqual([0, 20]);
});
