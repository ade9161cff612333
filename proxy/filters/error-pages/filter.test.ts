// The text of pages. test/integration/filters/error-pages.test.ts has the filter with real requests.

import { expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { currentVersionOf } from '#proxy/upstream/upstream.ts';
import { fc } from '#test/support/property.ts';
import { compilePageText } from './page-text.ts';
import { maxPageBytes, rangeOf } from './schema.ts';

function rendered(page: string, contentType: string, path: string): string {
  const request = { method: 'GET', authority: 'a.test', path, requestId: 'id', headers: new HeaderList() };
  return compilePageText(Buffer.from(page), contentType)({ ...request, upstreamOf: currentVersionOf }, 404).toString();
}

it('fills in its placeholders once, and leaves all others', () => {
  const page = 'é ${status} ${status_text} ${request_method} ${host}${uri} ${request_id} ${other} $5';
  expect(rendered(page, 'text/plain', '/${status}')).toBe('é 404 Not Found GET a.test/${status} id ${other} $5');
});

it('limits what a long path adds to a page with many placeholders', () => {
  expect(rendered('${uri}'.repeat(2000), 'application/json', '"'.repeat(8000)).length).toBeLessThan(maxPageBytes);
});

it('keeps any path as text in HTML and in JSON', async () => {
  const paths = fc.oneof(fc.string(), fc.string({ unit: 'binary-ascii' }), fc.string({ unit: 'grapheme' }));
  await fc.assert(
    fc.property(paths, (path) => {
      const html = rendered('${uri}', 'text/html', path);
      expect(html).toMatch(/^(?:[\w./-]|&#\d+;)*$/);
      expect(html.replace(/&#(\d+);/g, (_, code) => String.fromCharCode(Number(code)))).toBe(path);
      expect(JSON.parse(rendered('{"path": "${uri}"}', 'application/problem+json', path))).toEqual({ path });
    }),
  );
});

it.each<readonly [number | string, readonly number[] | null]>([
  [404, [404, 404]],
  ['404', [404, 404]],
  ['5XX', [500, 599]],
  ['502-504', [502, 504]],
  ...[200, 600, '3xx', '504-502', '50x', ''].map((code) => [code, null] as const),
])('reads the code %j', (code, range) => {
  expect(rangeOf(code)).toEqual(range);
});
