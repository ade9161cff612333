import { describe, expect, it } from 'vitest';
import type { HttpServerSpec } from './http-server.ts';
import { readHttpServer } from './read-http-server.ts';

function read(spec: Record<string, unknown>): HttpServerSpec {
  const { value } = readHttpServer(spec);
  if (value === null) throw new Error('no value');
  return value;
}

function messages(spec: Record<string, unknown>): string[] {
  return readHttpServer(spec).findings.map(({ message }) => message);
}

/** Lists every route as `rule/path host+… text → backend or 503`. */
function table(spec: Record<string, unknown>): string[] {
  return read(spec).rules.flatMap((rule) => {
    const hosts = [rule.host, rule.hostRegexp, ...rule.hosts.map((host) => host.value)].filter((host) => host !== '');
    return rule.paths.map((path) => {
      const texts = [path.path, path.pathPrefix, path.pathRegexp].filter((text) => text !== '');
      return `${rule.index}/${path.index} ${hosts.join('+') || 'any'} ${texts.join('|') || 'every'} → ${path.refused ? '503' : path.backend}`;
    });
  });
}

const good = { pathPrefix: '/good', backend: 'g' };

describe('an HTTPServer with errors keeps its routes and answers 503 on them:', () => {
  it('an invalid condition refuses only its path, which then matches every request for that path', () => {
    const bad = { path: '/bad', methods: ['GTE'], backend: 'b' };
    expect(table({ port: 80, rules: [{ host: 'a', paths: [bad, good] }] })).toEqual([
      '0/0 a /bad → 503',
      '0/1 a /good → g',
    ]);
  });

  it('an unreadable path matches every path of its rule, because its requests could otherwise fall through', () => {
    const bad = { path: '/x', pathRegexp: '(', backend: 'b' };
    expect(
      table({ port: 80, rules: [{ host: 'a', paths: [good, bad, { pathPrefix: '/', backend: 'open' }] }] }),
    ).toEqual(['0/0 a /good → g', '0/1 a every → 503', '0/2 a / → open']);
  });

  it('under RadixTree an unreadable path closes all paths of its rule, because paths have no order', () => {
    const paths = [good, { path: 5, backend: 'b' }];
    const rules = [
      { host: 'a', paths },
      { host: 'b', paths: [good] },
    ];
    expect(table({ port: 80, routerKind: 'RadixTree', rules })).toEqual([
      '0/0 a /good → 503',
      '0/1 a every → 503',
      '1/0 b /good → g',
    ]);
  });

  it('a path that is not a mapping counts as unreadable', () => {
    expect(table({ port: 80, rules: [{ paths: ['/x', good] }] })).toEqual(['0/0 any every → 503', '0/1 any /good → g']);
  });

  it('a rule is refused for every path if its paths are not a list or are too many', () => {
    expect(
      table({
        port: 80,
        rules: [
          { host: 'a', paths: '/x' },
          { host: 'b', paths: [good] },
        ],
      }),
    ).toEqual(['0/0 a every → 503', '1/0 b /good → g']);
  });

  it('a rule with too many paths answers 503 to everything, causes one error, and does not affect other rules', () => {
    const paths = Array.from({ length: 2001 }, () => good);
    const rules = [
      { host: 'a', paths },
      { host: 'b', paths: [good] },
    ];
    expect(table({ port: 80, rules })).toEqual(['0/0 a every → 503', '1/0 b /good → g']);
    expect(messages({ port: 80, rules })).toEqual(['`paths` has 2001 entries; expected at most 2000']);
  });

  it('an invalid field of a rule refuses that rule, but not its siblings', () => {
    const spec = {
      port: 80,
      rules: [
        { host: 'a', ipFilter: { allowIPs: ['x'] }, paths: [good] },
        { host: 'b', paths: [good] },
      ],
    };
    expect(table(spec)).toEqual(['0/0 a /good → 503', '1/0 b /good → g']);
  });

  it('a typo in a protecting field refuses the part that contains it', () => {
    const slip = { ipFliter: { blockByDefault: true } };
    expect(
      table({
        port: 80,
        rules: [
          {
            paths: [
              { ...good, ...slip },
              { path: '/b', backend: 'b' },
            ],
          },
        ],
      }),
    ).toEqual(['0/0 any /good → 503', '0/1 any /b → b']);
    expect(
      table({
        port: 80,
        rules: [
          { host: 'a', ...slip, paths: [good] },
          { host: 'b', paths: [good] },
        ],
      }),
    ).toEqual(['0/0 a /good → 503', '1/0 b /good → g']);
    expect(table({ port: 80, ...slip, rules: [{ paths: [good] }] })).toEqual(['0/0 any /good → 503']);
  });

  it('a host that cannot be read is left out and all later rules are refused', () => {
    const spec = {
      port: 80,
      rules: [
        { host: 'a', paths: [good] },
        { hostRegexp: '(', paths: [good] },
        { paths: [{ pathPrefix: '/', backend: 'open' }] },
      ],
    };
    expect(table(spec)).toEqual(['0/0 a /good → g', '2/0 any / → 503']);
  });

  it('the readable hosts of a list are kept', () => {
    const hosts = [{ value: 'a' }, { isRegexp: true, value: '(' }, { value: 5 }];
    expect(
      table({
        port: 80,
        rules: [
          { hosts, paths: [good] },
          { host: 'b', paths: [good] },
        ],
      }),
    ).toEqual(['0/0 a /good → g', '1/0 b /good → 503']);
  });

  it('`host` is kept if `hosts` beside it is not a list', () => {
    expect(table({ port: 80, rules: [{ host: 'a', hosts: 'b', paths: [good] }] })).toEqual(['0/0 a /good → g']);
  });

  it('a rule that is not a mapping counts as a rule with an unreadable host', () => {
    expect(table({ port: 80, rules: ['a', { paths: [good] }] })).toEqual(['1/0 any /good → 503']);
  });

  it('an invalid field of the server refuses every path', () => {
    const spec = { port: 80, keepAliveTimeout: 'soon', rules: [{ paths: [good] }] };
    expect(table(spec)).toEqual(['0/0 any /good → 503']);
    expect(read(spec)).toMatchObject({ refused: true, keepAliveTimeout: '75s' });
  });

  it('certificates are ignored with `https: false`, but restrictions on clients are not', () => {
    const spec = { port: 80, certBase64: 'YQ==', keyBase64: 'YQ==', rules: [{ paths: [good] }] };
    expect(table({ ...spec, https: false })).toEqual(['0/0 any /good → g']);
    expect(table(spec)).toEqual(['0/0 any /good → 503']);
    expect(table({ ...spec, https: false, caCertBase64: 'YQ==' })).toEqual(['0/0 any /good → 503']);
  });

  it('a protection that is not active refuses every path', () => {
    expect(table({ port: 80, http3: true, rules: [{ paths: [good] }] })).toEqual(['0/0 any /good → 503']);
  });

  it('too many rules collapse into one rule with all their hosts', () => {
    const rules = Array.from({ length: 1001 }, (_, n) => ({ host: `h${n}`, paths: [good] }));
    const [place, ...more] = table({ port: 80, rules });
    expect(place).toMatch(/^0\/0 h0\+h1\+.*\+h1000 every → 503$/);
    expect(more).toEqual([]);
  });

  it('two errors in one rule both take effect', () => {
    const spec = {
      port: 80,
      rules: [{ host: 5, paths: [{ path: 5, backend: 'a' }] }, { paths: [{ pathRegexp: '(' }] }],
    };
    expect(table(spec)).toEqual(['1/0 any every → 503']);
  });

  it('a path without a backend is refused', () => {
    expect(table({ port: 80, rules: [{ paths: [{ path: '/a' }] }] })).toEqual(['0/0 any /a → 503']);
  });

  it('warnings refuse nothing', () => {
    expect(table({ port: 80, tracing: {}, colour: 1, rules: [{ paths: [{ ...good, colour: 1 }] }] })).toEqual([
      '0/0 any /good → g',
    ]);
  });

  it('without a port there are no routes at all', () => {
    expect(readHttpServer({ port: 'x', rules: [{ paths: [good] }] }).value).toBeNull();
  });
});
