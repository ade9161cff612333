import { describe, expect, it } from 'vitest';
import { validate } from './validate.ts';

async function validated(text: string): Promise<string> {
  let printed = '';
  const out = (part: string): void => void (printed += part);
  await validate(['-'], { env: {}, stdin: () => Promise.resolve(Buffer.from(text)), out, err: out, now: () => 0 });
  return printed;
}

describe('the usual first mistakes', () => {
  const pipeline = (...filters: string[]) => `kind: Pipeline\nname: a\nfilters: [${filters.join()}]`;
  const login = '{ name: login, kind: Validator, jwt: { algorithm: HS256, secret: 6d79 } }';
  const cached = (more = '') =>
    `{ name: p, kind: Proxy, pools: [{ servers: [{ url: 'http://a.test' }], memoryCache: { expiration: 1m${more} } }] }`;

  it.each([
    [pipeline(login, cached()), 'set `shareAuthenticated: true`'],
    [pipeline(login.replace('6d79', 'hunter-two')), 'xxd -p'],
    [pipeline('{ name: a, kind: JWT }'), 'use `kind: Validator` with the field `jwt`'],
    ['{\n  // the port\n  "kind": "HTTPServer", "name": "a", "port": 80\n}', ':2'],
    ['{ "kind": "HTTPServer", /* b */ "name": "a", "port": 80 }', 'JSON has no comments'],
  ])('get a remedy: %s', async (text, remedy) => {
    const out = await validated(text);
    expect(out).toContain(remedy);
    expect(out).not.toContain('hunter-two');
  });

  it.each([pipeline(cached()), pipeline(login, cached(', shareAuthenticated: true'))])(
    'are not seen in %s',
    async (text) => {
      expect(await validated(text)).not.toContain('shareAuthenticated');
    },
  );
});
