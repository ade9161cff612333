import { describe, expect, it, vi } from 'vitest';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { TestDeps } from '#test/support/harness/pipeline-deps.ts';
import { PushBody } from '#test/support/harness/upstream-call.ts';
import { dataBuilder } from '#proxy/filters/data-builder/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { repeatable } from '#proxy/protocols/exchange/repeatable-body.ts';

/** Runs a template while the bodies of request and response have not arrived. */
function start(template: string, { type = 'text/csv', length = -1 } = {}) {
  const [req, resp] = [new PushBody(length), new PushBody(length)];
  const headers = HeaderList.of(['Content-Type', type]);
  let draws = 0;
  const deps = Object.assign(new TestDeps(dataBuilder), { random: () => ++draws / 10 });
  const bench = new FilterBench(dataBuilder, { dataKey: 'out', template }, deps);
  const run = bench.send('/', { headers: headers.clone(), body: req }, (ctx) => {
    ctx.response = { status: 200, reason: '', headers, body: resp };
    ctx.data['own'] = { text: 'a', gone: 'here' };
  });
  return { run, req, resp };
}

function deliver(body: PushBody, text: string): void {
  body.push(text);
  body.end();
}

it('shares the parse of a body with the next template, unless a template has changed it', () => {
  using parse = vi.spyOn(JSON, 'parse');
  const text = JSON.stringify({ user: { name: 'ada' }, padding: 'x'.repeat(20_000) });
  const response = { status: 200, reason: '', headers: new HeaderList(), body: new BufferBody(Buffer.from(text)) };
  const output = (template: string): unknown =>
    new FilterBench(dataBuilder, { dataKey: 'out', template }).send('/', {}, (ctx) => (ctx.response = response)).ctx
      .data['out'];
  const read = '{{ .resp.JSONBody.user.name }}';
  expect([output(read), output(read)]).toEqual(['ada', 'ada']);
  expect(parse.mock.calls.filter(([parsed]) => parsed === text)).toHaveLength(1);
  expect([output(`{{ $_ := set .resp.JSONBody.user "name" "bob" }}${read}`), output(read)]).toEqual(['bob', 'ada']);
});

describe('a body that a template does not get to', () => {
  const templates = [
    '{{ if eq .resp.StatusCode 500 }}{{ .resp.Body }}{{ .req.Body }}{{ end }}',
    '{{ and false .resp.Body .req.Body }}',
    '{{ print (or true .resp.Body) }}',
    '{{ range list }}{{ .Body }}{{ end }}',
    '{{ define "unused" }}{{ .resp.Body }}{{ end }}',
  ];

  it.each(templates)('keeps streaming past %s', (template) => {
    for (const length of [-1, 100, 6 << 20]) {
      const { run, req, resp } = start(template, { length });
      expect([length, run.result, req.sink, resp.sink]).toEqual([length, '', null, null]);
    }
  });

  it.each([
    [200_000, true],
    [5 << 20, false],
  ])('can be sent again if a template could have read it: %i bytes', (size, isRepeatable) => {
    const { run, req } = start('{{ if false }}{{ .req.Body }}{{ end }}');
    const { request } = run.ctx;
    if (request === null || request.body === null) throw new Error('the request has no body');
    const body = repeatable(request.body);
    body.copy().start({ chunk() {}, end() {}, error() {} });
    deliver(req, 'x'.repeat(size));
    expect(body.repeatable).toBe(isRepeatable);
  });

  it.each(['text/event-stream', 'application/grpc', 'application/x-ndjson'])('is not measured if it is %s', (type) => {
    const { run } = start('{{ if gt .resp.ContentLength 0 }}{{ .resp.Body }}{{ else }}stream{{ end }}', { type });
    expect(run.ctx.data['out']).toBe('stream');
  });
});

describe('a body that a template gets to', () => {
  it.each(['req', 'resp'] as const)('is measured if .%s has no declared length', (side) => {
    const started = start(`{{ if eq .${side}.ContentLength 3 }}{{ .${side}.Body }}{{ end }}`);
    deliver(started[side], 'abc');
    expect(started.run.ctx.data['out']).toBe('abc');
  });

  it('fails the template if it is too large', () => {
    expect(start('{{ if true }}{{ .req.Body }}{{ end }}', { length: 6 << 20 }).run.result).toBe('buildErr');
  });

  it('repeats no side effect of the template, and changes no random choice', () => {
    const { run, req, resp } = start(`
      {{- $drawn := print "x" (randInt 0 1000) (uuidv4) (randAlpha 20) }}{{ $_ := log "info" $drawn }}
      {{- $gone := .data.own.gone }}{{ $_ = unset .data.own "gone" }}
      {{- $_ = set .data.own "text" (print .data.own.text "b") }}
      {{- $_ = merge .data.own (dict (print "key" (len .data.own)) "c") }}
      {{- $drawn }} {{ $gone }} {{ .data.typo }} {{ if true }}{{ .req.Body }} {{ .resp.Body }}{{ end }}
      {{- $_ = log "info" "end" }}`);
    deliver(req, 'question');
    deliver(resp, 'answer');
    const [drawn, ...rest] = String(run.ctx.data['out']).split(' ');
    expect({ rest: rest.join(' '), own: run.ctx.data['own'], tags: run.ctx.shared.tags }).toEqual({
      rest: 'here <no value> question answer',
      own: { text: 'ab', key1: 'c' },
      tags: [`info: ${drawn}`, expect.stringContaining('.data.typo'), 'info: end'],
    });
  });
});
