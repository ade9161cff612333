import { describe, expect, it } from 'vitest';
import type { HttpServerSpec } from './http-server.ts';
import { readHttpServer } from './read-http-server.ts';

const paths = [{ path: '/', backend: 'p' }];

function many<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, i) => make(i));
}

function server(rules: number, hosts: number): Record<string, unknown> {
  return { port: 80, rules: many(rules, (r) => ({ hosts: many(hosts, (h) => ({ value: `h${r}-${h}.t` })), paths })) };
}

/** The hosts of a server whose paths are all refused. */
function closedHosts(value: HttpServerSpec | null): string[] {
  expect(value?.refused).toBe(true);
  return (value?.rules ?? []).flatMap((rule) => {
    expect(rule.paths.length).toBeGreaterThan(0);
    expect(rule.paths.every(({ refused }) => refused)).toBe(true);
    const configured = [rule.host, rule.hostRegexp, ...rule.hosts.map((host) => host.value)].filter(
      (host) => host !== '',
    );
    return configured.length === 0 ? ['any'] : configured;
  });
}

describe('the hosts of an HTTPServer', () => {
  it.each([20, 1])('may number two thousand in %i rules', (rules) => {
    const { value, findings } = readHttpServer(server(rules, 2000 / rules));
    expect([value?.refused, findings]).toEqual([false, []]);
  });

  it('are closed if one rule exceeds the limit, even if the last entry is empty', () => {
    const hosts = [...many(2000, (i) => ({ value: `h${i}.t` })), {}];
    const { value, findings } = readHttpServer({ port: 80, rules: [{ hosts, paths }] });
    expect(findings.map(({ path }) => path.join('.'))).toEqual(['spec.rules']);
    expect(closedHosts(value)).toHaveLength(2000);
  });

  it('are all closed if they exceed the limit, and no other object gets them', () => {
    const { value, findings } = readHttpServer(server(300, 100));
    expect(findings.map(({ path, message }) => `${path.join('.')}: ${message}`)).toEqual([
      'spec.rules: `rules` has 30000 hosts in total; expected at most 2000, so all of its hosts answer 503; split them into several HTTPServers',
    ]);
    expect(new Set(closedHosts(value)).size).toBe(30_000);
    expect(value?.rules.length).toBeLessThan(4);
  });

  it.each<[string, unknown[], string[]]>([
    ['in every form', [{ host: 'a.t', hosts: [{ value: '*.b.t' }, { value: 'A.t' }] }], ['a.t', '*.b.t', 'A.t']],
    ['expressions too', [{ hostRegexp: '^a' }, { hosts: [{ isRegexp: true, value: '^b' }] }], ['^a', '^b']],
    ['none that cannot be read', [{ host: 5, hostRegexp: '(' }, { hosts: [7, { value: 'a b' }] }, 8], []],
    ['any host', [{ paths }, { host: null }], ['any']],
    ['any host beside others', [{ hosts: [{ value: '*.' }, { value: 'a.t' }] }], ['a.t', 'any']],
  ])('are closed %s', (_, rules, hosts) => {
    const { value } = readHttpServer({ port: 80, rules: [...rules, ...many(1001, () => ({ host: 'z.t' }))] });
    expect(closedHosts(value).filter((host) => host !== 'z.t')).toEqual(hosts);
  });

  it.each([
    ['expressions', (i: number) => ({ isRegexp: true, value: `^h${i}` })],
    ['halves of labels', (i: number) => ({ value: `*h${i}.t` })],
  ])('are limited to the first thousand of %s, which are tried one by one', (_, host) => {
    const { value } = readHttpServer({
      port: 80,
      rules: many(600, (r) => ({ hosts: many(4, (h) => host(r * 4 + h)) })),
    });
    expect(closedHosts(value)).toHaveLength(1000);
  });
});
