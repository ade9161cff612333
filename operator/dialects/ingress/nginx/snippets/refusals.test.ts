import { describe, expect, it } from 'vitest';
import { allDirectives, type Directive, parseSnippet } from './parser.ts';
import { refusalsOf } from './refusals.ts';

describe('what other Ingresses inherit from a server snippet', () => {
  it.each([
    ['if ($cookie_session = "") { return 302 /login; }', ['403']],
    ['if ($remote_addr != 10.0.0.1) { rewrite ^ https://login.test; }', ['403']],
    ['if ($http_authorization = "") { return 401; }', ['401']],
    ['if ($host = old.test) { return 301 https://new.test; }', []],
  ])('%s gives %j', (text, statuses) => {
    const inherited = allDirectives(refusalsOf(parseSnippet(text, 'server-snippet') as Directive[]));
    expect(inherited.filter(({ name }) => name === 'return').flatMap(({ args }) => args)).toEqual(statuses);
  });
});
