import { fc } from '#test/support/property.ts';
import { expect, it } from 'vitest';
import { classify } from './detect.ts';

it.each([
  ['GET /a?b HTTP/1.1\r\n', 'http1'],
  ['PROPFIND / HTTP/1.0\r\n', 'http1'],
  ['PRI * HTTP/2.0\r\n', 'http2'],
])('waits for the whole line %j', (line, found) => {
  const all = Array.from(line, (_, at) => classify(Buffer.from(line.slice(0, at + 1))));
  expect(all).toEqual([...Array.from(line.slice(1), () => null), found]);
});

it.each([
  'GET key\r\n',
  'PING\r\n',
  '*1\r\n',
  'AMQP\0\0\t\u0001',
  'CONNECT a:443 HTTP/1.1\r\n',
  'GET http://a/ HTTP/1.1\r\n',
  'PROXY TCP4 ',
])('leaves %j alone', (start) => expect(classify(Buffer.from(start))).toBe('opaque'));

it('takes no random bytes for HTTP or for the mesh', async () => {
  const property = fc.property(
    fc.constantFrom('', '\u0016\u0003\u0001', 'GET /'),
    fc.uint8Array({ minLength: 1, size: 'medium' }),
    (start, rest) => {
      expect([null, 'opaque']).toContain(classify(Buffer.concat([Buffer.from(start), rest])));
    },
  );
  await fc.assert(property, { numRuns: 500 });
});
