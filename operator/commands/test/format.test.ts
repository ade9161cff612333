import { expect, it } from 'vitest';
import { parseTests } from './format.ts';

const parse = (...lines: string[]) => parseTests(lines, 'a.tests', () => Buffer.from('a\nb'));

it.each([
  '  sever gets nothing',
  '  server get nothing',
  '  server gets nothin',
  '  server gets',
  '  server gets 200',
  '  server answers nothing',
  '  server /a is down',
  '  no bdy',
  '  no Body',
  '  40',
  '  json {a}',
  '  token ada',
  '404',
  'crul a.localhost',
  'curl -L a.localhost',
  "curl -H 'A: b a.localhost",
  'curl a.localhost b.localhost',
  'curl -sL a.localhost',
  'curl -i',
  'echo a | curl a.localhost',
])('refuses the line `%s`', (line) => {
  expect(parse('curl a.localhost', line).errors).toEqual([expect.stringMatching(/^a\.tests:2: /)]);
});

it('reads a command as a shell and curl do', () => {
  const { tests } = parse(String.raw`curl -sk -isXPUT -H "host: \"b\"" -d @f -d 'c d' a.localhost/x/../y?z # it's`);
  const [{ request } = expect.fail()] = tests;
  expect(request).toMatchObject({ method: 'PUT', target: '/x/../y?z', body: Buffer.from('ab&c d') });
  expect(request.headers.filter(([name]) => /host/i.test(name))).toEqual([['host', '"b"']]);
});
