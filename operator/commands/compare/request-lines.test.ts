import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { readRequestLine } from './request-lines.ts';

const samples = [
  'https://A.test/b?c#d',
  'GET a.test/b?c',
  '[2026-01-01T00:00:00Z] [10.0.0.1:4 10.0.0.1 GET /b?c HTTP/1.1 200] [1ms rx:1B tx:2B] [a.test "curl"] []',
  '{"http.request.method":"GET","url.path":"/b","url.query":"c","server.address":"a.test"}',
  '[pod/a/controller] {"method":"GET","path":"/b","request_query":"c","vhost":"a.test"}',
  '{"request":"GET /b?c HTTP/2.0","host":"a.test"}',
];

it.each(samples)('reads %s', (line) => {
  expect(readRequestLine(line)).toMatchObject({ method: 'GET', host: 'a.test', target: '/b?c', upstream: '' });
});

it('reads a damaged line as a well-formed request or not at all', async () => {
  const property = fc.property(fc.constantFrom(...samples), fc.nat(100), fc.string(), (line, at, text) => {
    const read = readRequestLine(line.slice(0, at) + text + line.slice(at + 2));
    return read === null || /^[A-Z]+ [^\s/]* \//.test(`${read.method} ${read.host} ${read.target}`);
  });
  await fc.assert(property, { numRuns: 2000 });
});
