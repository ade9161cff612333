import { expect, it } from 'vitest';
import { isCompressible, mediaTypeOf } from './media-types.ts';

it.each([
  ['/lib/app.umd.cjs', 'text/javascript; charset=utf-8', true],
  ['INDEX.HTML', 'text/html; charset=utf-8', true],
  ['sitemap.xml', 'application/xml', true],
  ['favicon.ico', 'image/vnd.microsoft.icon', true],
  ['chart.tgz', 'application/gzip', false],
  ['app.apk', 'application/vnd.android.package-archive', false],
  ['html', 'application/octet-stream', false],
  ['/v1.html/data', 'application/octet-stream', false],
])('%s has the type %s', (name, type, compresses) => {
  expect({ type: mediaTypeOf(name), compresses: isCompressible(type) }).toEqual({ type, compresses });
});
