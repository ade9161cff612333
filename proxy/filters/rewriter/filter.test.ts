import { describe, expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { rewriter } from './filter.ts';
import type { Action, Condition, Step } from './schema.ts';

function run(steps: Step[], target = '/a', headers: Record<string, string> = {}) {
  const request = { authority: 'Shop.test:8080', headers: HeaderList.of(...Object.entries(headers)) };
  return new FilterBench(rewriter, { steps }).send(target, { ...request, scheme: 'http' });
}

function below(...actions: Action[]): Step[] {
  return [{ when: [{ value: '$uri', matches: '^/a/?(.*)' }], do: actions }];
}

describe('Rewriter', () => {
  it.each([
    ['$uri', '/a/c d'],
    ['$request_uri', '/a//b/../c%20d?X=1%202&y'],
    ['$easegress_normalized_path $easegress_sent_target', '/a/c%20d /a//b/../c%20d?X=1%202&y'],
    ['$arg_x$is_args', '1%202?'],
    ['$HOST ${http_host}!', 'shop.test Shop.test:8080!'],
    ['$http_x_user $cookie_id', '$uri 7'],
    ['$$uri $ $unset.', '$uri $ .'],
    ['é', 'é'],
  ])('renders %s', (body, expected) => {
    const headers = { 'X-User': '$uri', Cookie: 'a=1; ID=7' };
    expect(run([{ do: [{ respond: { status: 200, body } }] }], '/a//b/../c%20d?X=1%202&y', headers).text).toBe(
      expected,
    );
  });

  it.each<[Condition, boolean]>([
    [{ value: '$arg_a' }, true],
    [{ value: '$arg_b' }, false],
    [{ value: '$arg_a', equals: '10.1.2.3' }, true],
    [{ value: '$arg_a', within: ['10.0.0.0/8'], not: true }, false],
    [{ value: '$arg_b', within: ['0.0.0.0/0'] }, false],
    [{ value: '$uri', matches: '^/é$' }, true],
    [{ chance: 1 }, true],
    [{ chance: 0 }, false],
  ])('%j is %s', (condition, holds) => {
    const { result } = run([{ when: [condition], do: [{ result: 'result1' }] }], '/%C3%A9?a=10.1.2.3&b=0');
    expect(result).toBe(holds ? 'result1' : '');
  });

  it.each<[Action, string]>([
    [{ path: '/v2/$1' }, '/v2/x%3F&%0D%0A%25%C3%A9?q'],
    [{ path: '$2' }, '/?q'],
    [{ query: 'p=$1' }, '/a/x%3f&%0d%0a%25%c3%a9?p=x%3F%26%0D%0A%25%C3%A9'],
  ])('escapes the groups of the path in %j', (action, expected) => {
    expect(run(below(action), '/a/x%3f&%0d%0a%25%c3%a9?q').ctx.request?.target).toBe(expected);
  });

  it.each([
    ['/public/$1', '/a../admin', 'responded'],
    ['/public/$1', '/a%2e%2e%2fadmin', 'responded'],
    ['$1', '/a..', 'responded'],
    ['/public/$1', '/a..;/admin', 'responded'],
    ['/public/$1', '/a..%5Cadmin', 'responded'],
    ['/public/$1', '/a/..b/c..', ''],
    ['/public/../$1', '/a/b', ''],
  ])('keeps groups from escaping %s: %s', (path, target, expected) => {
    const { result, response } = run(below({ path }), target);
    expect([result, response?.status]).toEqual([expected, expected === '' ? undefined : 400]);
  });

  it('keeps client-supplied text from ending a header, leaving the host or becoming markup', () => {
    const { ctx } = run(below({ requestHeader: { name: 'X-Rest', value: '$1' } }), '/a/x%0d%0aY:1');
    expect(ctx.request?.headers.get('x-rest')).toBe('x%0D%0AY:1');
    const { response } = run(
      below({ respond: { status: 302, location: '/$arg_to', relative: true } }),
      '/a?to=/b.test',
    );
    expect(response?.headers.get('location')).toBe('/b.test');
    const page = run(below({ respond: { status: 200, body: '<p>$1', contentType: 'text/html' } }), '/a/%3Cb');
    expect(page.text).toBe('<p>&#60;b');
  });

  it('reads all values before it changes request headers, and leaves the framing alone', () => {
    const edits = Object.entries({ A: '', B: '$http_a', '*_*': '', 'Content-Length': '9' });
    const actions = edits.map(([name, value]) => ({ requestHeader: { name, value } }));
    const { ctx } = run(below(...actions), '/a', { A: '1', X_Y: '2' });
    expect([ctx.request?.headers.names, ctx.request?.headers.values]).toEqual([['B'], ['1']]);
  });

  it('fails a request whose variables grow without bound', () => {
    const doubling = Array.from({ length: 40 }, () => ({ set: { name: 'a', value: '$a$a.' } }));
    expect(run(below(...doubling)).response?.status).toBe(500);
  });

  it.each([{ do: [{}] }, { do: [{ path: '/', query: '' }] }, { when: [{ equals: 'a' }], do: [] }])(
    'refuses %j',
    (step) => {
      expect(rewriter.schema.spec.safeParse({ steps: [step] }).success).toBe(false);
    },
  );
});
