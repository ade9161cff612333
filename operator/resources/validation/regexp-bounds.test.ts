import { describe, expect, it } from 'vitest';
import { rawObject } from '#test/support/fixtures/objects.ts';
import { readHttpServer } from '../http-server/read-http-server.ts';
import { regexpFault } from './regexp-bounds.ts';
import { parseObject } from '#test/support/extensions.ts';

function many<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

/** `count` paths with one expression each, in rules of at most 250 paths. */
function server(count: number, pattern = (i: number): string => `^/p${i}$`) {
  const paths = many(count, (i) => ({ pathRegexp: pattern(i), backend: 'p' }));
  const rules = many(Math.ceil(count / 250), (i) => ({ host: `h${i}.t`, paths: paths.slice(i * 250, i * 250 + 250) }));
  return { port: 80, rules };
}

const filters = (count: number) =>
  many(Math.ceil(count / 50), (i) => ({
    name: `m${i}`,
    kind: 'Mock',
    rules: many(50, (j) => ({ code: 200, match: { headers: { a: { regex: `^${i}-${j}$` } } } })),
  }));

describe('regular expressions of one object', () => {
  it('may number a thousand', () => {
    expect(regexpFault(server(1000))).toBe(null);
    expect(readHttpServer(server(1000)).value?.refused).toBe(false);
  });

  it.each<[string, Record<string, unknown>]>([
    ['too many', server(1001)],
    ['too large after expanding', server(10, () => '(a{1,100}){1,90}')],
    ['too large together by their classes', server(40, (i) => `${'[\\pL\\pN]'.repeat(400)}${i}`)],
    [
      'too many in hosts',
      { port: 80, rules: many(5, () => ({ hosts: many(256, (i) => ({ isRegexp: true, value: `^h${i}` })) })) },
    ],
    [
      'too many in headers',
      {
        port: 80,
        rules: [
          { paths: many(250, () => ({ backend: 'p', headers: many(5, (i) => ({ key: 'a', regexp: `${i}` })) })) },
        ],
      },
    ],
  ])('close the whole HTTPServer without being parsed if they are %s', (_, spec) => {
    const { value, findings } = readHttpServer(spec);
    expect(findings[0]).toMatchObject({ code: 'InvalidField', path: ['spec'] });
    expect(findings[0]?.message).toContain('split the object into several');
    expect(findings).toHaveLength(1);
    expect(value?.refused).toBe(true);
    expect(value?.rules.every(({ paths }) => paths.every(({ refused }) => refused))).toBe(true);
    expect(JSON.stringify(value)).not.toContain('{1,90}');
  });

  it.each([
    ['in a field that no kind has', { notes: { regexp: '['.repeat(30_000) } }],
    ['in a closed server', { rules: many(1001, (i) => ({ hostRegexp: `${'['.repeat(1000)}${i}` })) }],
    ['in one full of them', { rules: many(40_000, (i) => ({ hostRegexp: `(${i}` })) }],
  ])('are checked quickly, whatever they contain: %s', (_, fields) => {
    const before = process.cpuUsage();
    readHttpServer({ port: 80, ...fields });
    expect(process.cpuUsage(before).user / 1000).toBeLessThan(4000);
  });

  it('leave none of its hosts to other objects', () => {
    const rules = [...server(1001).rules, { hostRegexp: '^b' }, { hosts: [{ isRegexp: true, value: '^c' }] }];
    const { value } = readHttpServer({ port: 80, rules });
    const hosts = value?.rules.flatMap((rule) => rule.hosts.map((host) => host.value));
    expect(hosts).toEqual(['h0.t', 'h1.t', 'h2.t', 'h3.t', 'h4.t', '^b', '^c']);
  });

  it('are parsed at most a thousand times, even if they are invalid', () => {
    const hosts = (wrong: number): number => {
      const rules = [...many(wrong, (i) => ({ hostRegexp: `(${i}` })), ...many(1001, () => ({ hostRegexp: '^b' }))];
      return readHttpServer({ port: 80, rules }).value?.rules.flatMap((rule) => rule.hosts).length ?? 0;
    };
    expect([hosts(999), hosts(1000)]).toEqual([1, 0]);
  });

  it('make a Pipeline answer 503 if there are too many', () => {
    expect(parseObject(rawObject('Pipeline', 'p', { filters: filters(1000) })).value).not.toBe(null);
    const { value, diagnostics } = parseObject(rawObject('Pipeline', 'p', { filters: filters(1050) }));
    expect(value).toBe(null);
    expect(diagnostics.map(({ message }) => message)).toEqual([
      'the object has more than 1000 regular expressions, after expanding repetitions; use exact texts and prefixes, or split the object into several',
    ]);
  });
});
