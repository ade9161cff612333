import { describe, expect, it } from 'vitest';
import type { StepLoop, StepRequest } from '#proxy/common/contract/units/flow.ts';
import { hasParentSegment } from '#proxy/common/primitives/paths/path-rewrite.ts';
import { parseJsonBody } from '#proxy/toolkit/template/formats/json.ts';
import { beginRun } from '#proxy/toolkit/template/limits.ts';
import { fc } from '#test/support/property.ts';
import { RequestTemplate, StepFieldError } from './request-template.ts';

const host = { now: () => 0, random: () => 0.5, log() {} };

/** The data is JSON text, so that its numbers are those of a body. */
function print(request: Partial<StepRequest>, json = '{}') {
  const template = new RequestTemplate({ method: 'POST', path: '/', ...request }, undefined);
  beginRun(host);
  const { target, headers, body } = template.print(parseJsonBody(json));
  return { target, headers, body: body?.toString() ?? '' };
}

function errorOf(run: () => unknown): StepFieldError | null {
  try {
    run();
    return null;
  } catch (error) {
    if (error instanceof StepFieldError) return error;
    throw error;
  }
}

function messageOf(run: () => unknown): string {
  const error = errorOf(run);
  return error === null ? '' : `${error.field}: ${error.message}`;
}

const syntax = [...'/\\.?#&=;%+ "\',:{}[]\r\n\t\0@é'.split(''), '😀', '..', '%2e', '%2F', '{{', '}}', '\u2028'];
const texts = fc.oneof(
  fc.string({ unit: 'binary' }),
  fc.array(fc.oneof(fc.constantFrom(...syntax), fc.constant('a')), { maxLength: 6 }).map((parts) => parts.join('')),
);
const runs = { numRuns: 1000 };

describe('no value leaves its place', () => {
  it('in the path', async () => {
    await fc.assert(
      fc.property(texts, texts, texts, (a, b, c) => {
        const send = () => print({ path: '/users/{{ .a }}/x/{{ .b }}{{ .c }}/public' }, JSON.stringify({ a, b, c }));
        const isUnfit = [a, b, c].some((text) => /[/\\]|^\.{0,2}(;|$)/.test(text));
        expect(errorOf(send) !== null).toBe(isUnfit);
        if (isUnfit) return;
        const { target } = send();
        // The URL parser resolves dot segments and backslashes as a server would.
        const url = new URL(target, 'http://server');
        expect([url.search, url.hash, hasParentSegment(target)]).toEqual(['', '', false]);
        expect(decodeURIComponent(url.pathname).split('/')).toEqual(['', 'users', a, 'x', b + c, 'public']);
      }),
      runs,
    );
  });

  it('in the query', async () => {
    await fc.assert(
      fc.property(texts, texts, (name, a) => {
        const { target } = print({ query: { [`n${name}`]: 'x&{{ .a }}', last: '1' } }, JSON.stringify({ a }));
        expect([...new URL(target, 'http://server').searchParams]).toEqual([
          [`n${name}`, `x&${a}`],
          ['last', '1'],
        ]);
      }),
      runs,
    );
  });

  it('in a form', async () => {
    await fc.assert(
      fc.property(texts, texts, fc.array(texts), (name, a, all) => {
        const form = { many: '{{ concat .all }}', [`n${name}`]: ['x&{{ .a }}', '{{ .a }}'], none: [], last: '1' };
        const { body } = print({ form }, JSON.stringify({ a, all }));
        expect(body).toMatch(/^[\w.~%&=-]*$/);
        expect([...new URLSearchParams(body)]).toEqual([
          ...all.map((one) => ['many', one]),
          [`n${name}`, `x&${a}`],
          [`n${name}`, a],
          ['last', '1'],
        ]);
      }),
      runs,
    );
  });

  it('in a header', async () => {
    await fc.assert(
      fc.property(texts, (a) => {
        const send = () => print({ headers: { 'X-Note': '<{{ .a }}>' } }, JSON.stringify({ a }));
        const hasControl = a.split('').some((char) => char !== '\t' && (char < ' ' || char === '\x7f'));
        expect(errorOf(send) !== null).toBe(hasControl);
        if (!hasControl) expect(send().headers).toEqual([['X-Note', Buffer.from(`<${a}>`).toString('latin1')]]);
      }),
      runs,
    );
  });

  it('at the edge of a header, where the name `admin ` must not become `admin`', () => {
    const send = (a: string) => print({ headers: { 'X-User': '{{ .a }}' } }, JSON.stringify({ a }));
    for (const a of ['admin ', ' admin', 'admin\t']) expect(errorOf(() => send(a))?.message).toContain('a space');
    for (const a of ['admin\u00A0', '\uFEFFadmin', 'ad min'])
      expect(send(a).headers).toEqual([['X-User', Buffer.from(a).toString('latin1')]]);
  });

  it('in a cookie or the host', async () => {
    await fc.assert(
      fc.property(texts, (a) => {
        const valueOf = (name: string, template: string): string => {
          const send = () => print({ headers: { [name]: template } }, JSON.stringify({ a }));
          return errorOf(send) === null ? (send().headers[0]?.[1] ?? '') : template.replace('{{ .a }}', 'a');
        };
        expect(valueOf('Cookie', 'id={{ .a }}; role=user').split(/[;,]/)).toHaveLength(2);
        expect(valueOf('Host', '{{ .a }}.shop')).toMatch(/^[^/\\@?# ]*\.shop$/);
      }),
      runs,
    );
  });

  it('in the body', async () => {
    await fc.assert(
      fc.property(fc.oneof(texts, fc.jsonValue()), texts, (value, text) => {
        const json = JSON.stringify({ value, text });
        const { value: sent } = JSON.parse(json) as { value: unknown };
        const body = { one: '{{ .value }}', list: ['"{{ .text }}"'], admin: false };
        const isCollection = typeof sent === 'object' && sent !== null;
        expect(errorOf(() => print({ body }, json)) !== null).toBe(isCollection);
        const explicit = isCollection ? { ...body, one: '{{ .value | toJson }}' } : body;
        expect(JSON.parse(print({ body: explicit }, json).body)).toEqual({
          one: sent,
          list: [`"${text}"`],
          admin: false,
        });
      }),
      runs,
    );
  });
});

const data = `{"big": 12345678901234567890, "price": 1.10, "yes": true, "none": null, "name": "Ada", "a-b": null,
  "user": {"id": 7, "pin": 1}, "ids": [1, 2]}`;

it.each([
  ['{{ .big }}', '12345678901234567890'],
  ['{{ .price }}', '1.10'],
  ['{{ .yes }}', 'true'],
  ['{{ .none }}', 'null'],
  ['{{ index . "a-b" }}', 'null'],
  ['{{ .name }}', '"Ada"'],
  ['{{ .price }} EUR', '"1.10 EUR"'],
  ['{{ .price | toString }}', '"1.10"'],
  ['{{ add .user.id 1 }}', '8'],
  ['{{ add "9223372036854775807" "-9223372036854775808" }}', '-1'],
  ['{{ .absent | default 5 }}', '5'],
  ['{{ not .yes | default true }}', 'false'],
  ['{{ 0 | default 5 }}', '5'],
  ['{{ 12345678901234567891 }}', '12345678901234567891'],
  ['{{ .absent | default 1.10 }}', '1.10'],
  ['{{ .absent | default 1.10 | printf "%.3f" }}', '"1.100"'],
  ['{{ mul 2.0 "3.0" "4" }}', '24'],
  ['{{ round (mulf 19.99 100) 0 }}', '1999'],
  ['{{ int .price }} {{ div .price 1 }}', '"1 1"'],
  ['{{ .absent.deep | default nil }}', 'null'],
  ['{{ index .user "absent" | default "x" }}', '"x"'],
  ['{{ if .absent }}a{{ else }}b{{ end }}', '"b"'],
  ['{{ .user | toJson }}', '{"id":7,"pin":1}'],
  ['{{ pick .user "id" }}', '{"id":7}'],
  ['{{ .user | toJson | print }}', '"{\\"id\\":7,\\"pin\\":1}"'],
  ['{{ join "," .ids }}', '"1,2"'],
])('sends %s as %s', (template, json) => {
  expect(print({ body: { a: template } }, data).body).toBe(`{"a":${json}}`);
});

it.each([
  ['{{ .user.nmae }}', 'line 1, column 4: `.user.nmae` is missing'],
  ['a\n{{ .absent }}', 'line 2, column 4: `.absent` is missing'],
  ['{{ .absent | upper }}', '`.absent` is missing'],
  ['{{ .absent | toJson }}', '`.absent` is missing'],
  ['{{ printf "%v" .absent }}', '`.absent` is missing'],
  ['{{ printf "%v" (.absent) }}', '`.absent` is missing'],
  ['{{ add .absent 1 }}', '`.absent` is missing'],
  ['{{ mul .price 100 }}', '`mul` is for whole numbers, but got a fraction; use `mulf`'],
  ['{{ add 1 "0.5" }}', 'use `addf`'],
  ['{{ sub 1 0.5 }}', 'use `subf`'],
  ['{{ add .big 1 }}', '`add` got a number that does not fit into 64 bits'],
  ['{{ mul 9223372036854775808 1 }}', 'does not fit into 64 bits'],
  ['{{ toString .none }}', '`.none` is null'],
  ['is {{ .none }}', '`.none` is null'],
  ['{{ index .user "absent" }}', 'the result of `index` for `.user` is missing'],
  ['{{ gt "5" 4 }}', '`gt` cannot order a number against text; convert the text with `float64`'],
  ['{{ list | first }}', 'the result of `first` is missing'],
  ['{{ $user := .user }}{{ $user.absent }}', '`$user.absent` is missing'],
  ['{{ .user }}', '`.user` is a list or an object; add `| toJson`'],
  ['{{ .user | default 1 }}', 'is a list or an object'],
  ['ids {{ .ids }}', '`.ids` is a list or an object; use `join`'],
])('refuses %j', (template, reason) => {
  const message = messageOf(() => print({ body: { lines: [{ a: template }] } }, data));
  expect(message).toMatch(/^request\.body\.lines\[0\]\.a: line \d+, column \d+: /);
  expect(message).toContain(reason);
});

it('escapes the text of a path, and keeps its escapes and conditions', () => {
  const path = '/café%2Fbar/{{ if .yes }}a b/{{ end }}{{ .price }}';
  expect(print({ path }, data).target).toBe('/caf%C3%A9%2Fbar/a%20b/1.10');
});

it.each([
  [{ path: 'users' }, 'request.path: line 1, column 1: the path must start with `/`'],
  [{ path: '{{ .a }}/x' }, 'the path must start with `/`'],
  [{ path: '/a{{ if .a }}?b{{ end }}' }, 'column 14: the path cannot have a `?`'],
  [{ path: '/a#b' }, 'cannot have a `#`'],
  [{ path: '/%2{{ .a }}' }, 'incomplete escape'],
  [{ query: { a: '{{ .a' } }, 'request.query.a: line 1'],
  [{ body: { '{{ .a }}': 1 } }, 'request.body: the name of a member is no template'],
])('reports the mistake in %j', (request, reason) => {
  expect(messageOf(() => new RequestTemplate({ method: 'GET', path: '/', ...request }, undefined))).toContain(reason);
});

it('blames the client only for an unfit value that the client has sent', () => {
  const blames = (path: string, json: string) => errorOf(() => print({ path }, json))?.blamesClient;
  expect(blames('/{{ .params.id }}', '{"params": {"id": ".."}}')).toBe(true);
  expect(blames('/{{ .params.id }}', `{"params": {"id": "${'a'.repeat(70_000)}"}}`)).toBe(true);
  expect(blames('/{{ .params.misspelt }}', '{"params": {}}')).toBe(false);
  expect(blames('/{{ .data.id }}', '{"data": {"id": ".."}}')).toBe(false);
});

it.each([
  ['.ids', 2, ''],
  ['.absent | default list', 2, ''],
  ['mustSlice (list) 0 2', 2, ''],
  ['.ids', 1, '`.ids` has 2 items, but `limit` is 1'],
  ['.user', 2, '`.user` is not a list'],
  ['.none', 2, '`.none` is not a list'],
  ['.absent', 2, '`.absent` is missing'],
  ['{{ .ids }}', 2, 'without braces'],
  ['.ids }}{{ .ids', 2, 'without braces'],
])('takes %j with the limit %i as the items of a loop: %s', (expression, limit, reason) => {
  const each: StepLoop = { in: expression, limit, concurrency: 1 };
  beginRun(host);
  const message = messageOf(() => new RequestTemplate({ method: 'GET', path: '/' }, each).items?.(parseJsonBody(data)));
  expect(message).toEqual(reason === '' ? '' : expect.stringContaining(reason));
});

it.each([
  ['{{ concat .ids }}', '/?a=1&a=2'],
  ['{{ list "" | compact }}', '/'],
  ['{{ slice .ids 1 }}', '/?a=2'],
  ['{{ slice (list) 0 10 }}', '/'],
  ['{{ .ids | toJson }}', '/?a=%5B1%2C2%5D'],
])('sends the parameter %s as %s', (a, target) => {
  expect(print({ query: { a } }, data).target).toBe(target);
});

it.each(['{{ .ids }}', '{{ .ids | default 1 }}', '{{ list .user }}'])('refuses the parameter %s', (a) => {
  expect(messageOf(() => print({ form: { a } }, data))).toContain('is a list or an object');
});

it.each([
  ['{{ .req.JSONBody.absent }}', true],
  ['{{ .req.JSONBody.none.city }}', true],
  ['{{ .data.id }} {{ index .req.JSONBody "a-b" }}', true],
  ['{{ with .req.JSONBody }}{{ .absent }}{{ end }}', true],
  ['{{ add .req.JSONBody.absent .data.id }}', true],
  ['{{ add .req.JSONBody.id .data.absent }}', false],
  ['{{ .req.JSONBody.id }} {{ .data.absent }}', false],
  ['{{ .req.Misspelt }}', false],
])('blames the client for the missing value in %s: %s', (body, expected) => {
  const json = '{"req": {"JSONBody": {"id": 1, "none": null}}, "data": {"id": 1}}';
  expect(errorOf(() => print({ body }, json))?.blamesClient).toBe(expected);
});

it.each([
  ['{{ eq .req.JSONBody.word true }}', true],
  ['{{ gt .req.JSONBody.word 100 }}', true],
  ['{{ upper .req.JSONBody.flag }}', true],
  ['{{ concat .req.JSONBody.word }}', true],
  ['{{ eq .req.JSONBody.word .data.flag }}', false],
  ['{{ eq .req.Method true }}', false],
])('blames the client for the wrong type in %s: %s', (body, expected) => {
  const json = '{"req": {"Method": "GET", "JSONBody": {"word": "yes", "flag": true}}, "data": {"flag": true}}';
  expect(errorOf(() => print({ body }, json))?.blamesClient).toBe(expected);
});
