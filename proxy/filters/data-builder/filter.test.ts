import { describe, expect, it } from 'vitest';
import { FilterBench, type FilterRun } from '#test/support/harness/filter-run.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { dataBuilder } from './filter.ts';

function build(template: string, body = ''): FilterRun {
  const bench = new FilterBench(dataBuilder, { dataKey: 'made', template });
  return bench.send('/', { method: 'POST', body: body === '' ? null : new BufferBody(Buffer.from(body)) });
}

describe('DataBuilder', () => {
  it.each<[string, string, unknown]>([
    ['a map', 'name: {{ .req.Method }}\nsize: 5', { name: 'POST', size: 5n }],
    ['JSON', '{{ dict "a" (list 1 2.5) | toJson }}', { a: [1n, 2.5] }],
    ['one value', '{{ add 1 2 }}', 3n],
    ['nothing', '', null],
  ])('keeps %s for later templates', (_, template, expected) => {
    const run = build(template);
    expect([run.result, run.end, run.ctx.data['made']]).toEqual(['', 'passed', expected]);
  });

  it('takes the body of the request as data', () => {
    const run = build('{{ .req.JSONBody.user | toJson }}', '{"user": {"id": 12345678901234567890}}');
    expect(run.ctx.data['made']).toEqual({ id: 12345678901234567000 });
  });

  it('takes text with line breaks and colons as one value, or refuses it', () => {
    expect(build('note: {{ .req.Body | toJson }}', 'a\nadmin: yes').ctx.data['made']).toEqual({
      note: 'a\nadmin: yes',
    });
    const run = build('note: {{ .req.Body }}', 'a\nadmin: yes');
    expect([run.result, run.ctx.data['made'], run.response?.status]).toEqual(['buildErr', undefined, 503]);
    expect(run.ctx.failure?.message).toMatch(/^filter it: a value adds a field/);
  });
});
