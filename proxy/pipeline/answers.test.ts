import { describe, expect, it } from 'vitest';
import { BodyProbe } from '#test/support/harness/body-probe.ts';
import { RequestWorld, answer } from '#test/support/gateway/request-world.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith, reject, rejection } from './answers.ts';

describe('a response that a filter sends in place of a server', () => {
  it.each<[string | Buffer, string]>([
    ['grüße', 'grüße'],
    [Buffer.from('bytes'), 'bytes'],
    ['', ''],
  ])('has status, headers and the body %j', (body, text) => {
    const world = new RequestWorld({
      scripts: {
        main: (ctx) => {
          answerWith(ctx, 203, body, HeaderList.of(['x-a', '1']));
          return '';
        },
      },
    });
    const exchange = world.send();
    expect([exchange.answer?.status, exchange.answer?.headers.get('x-a'), exchange.text]).toEqual([203, '1', text]);
    expect(world.record.error).toBeNull();
  });
});

describe('a request that a filter rejects', () => {
  const denied = rejection({ name: 'door' }, 401, 'no token');

  it('gets the status and headers and nothing of an earlier response, and the log names the filter and the reason', () => {
    const body = new BodyProbe();
    const world = new RequestWorld({
      pipelines: { main: { filters: [{ name: 'main' }, { name: 'door' }] } },
      scripts: {
        main: answer(200, '', body),
        door: (ctx) => {
          reject(ctx, denied, HeaderList.of(['WWW-Authenticate', 'Bearer']));
          return 'failed';
        },
      },
    });
    const exchange = world.send();
    expect([exchange.answer?.status, exchange.answer?.headers.get('www-authenticate')]).toEqual([401, 'Bearer']);
    expect([exchange.text, body.cancels]).toEqual(['', 1]);
    expect(world.record).toMatchObject({
      status: 401,
      error: 'FilterRejected',
      errorLayer: 'pipeline',
      errorDetail: 'filter door: no token',
    });
  });

  it('does not count as rejected when a later filter responds', () => {
    const world = new RequestWorld({
      pipelines: {
        main: {
          filters: [{ name: 'door' }, { name: 'main' }],
          flow: [{ filter: 'door', jumpIf: { failed: 'main' } }, { filter: 'main' }],
        },
      },
      scripts: {
        main: answer(200),
        door: (ctx) => {
          reject(ctx, denied);
          return 'failed';
        },
      },
    });
    expect(world.send().answer?.status).toBe(200);
    expect(world.record.error).toBeNull();
  });
});
