import { expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { setDefaultContentType } from './text-type.ts';

it.each([
  ['Hello', 'text/plain; charset=utf-8'],
  ['{"a": 1}', 'text/plain; charset=utf-8'],
  ['\n <!DOCTYPE HTML><p>', 'text/html; charset=utf-8'],
  ['<h1>Sorry</h1>', 'text/html; charset=utf-8'],
  ['<html', 'text/plain; charset=utf-8'],
  ['<users>', 'text/plain; charset=utf-8'],
  ['<?xml version="1.0"?>', 'text/xml; charset=utf-8'],
  ['\x89PNG\r\n\x1a\n', undefined],
  ['', undefined],
])('a body of %j has the type %s', (body, type) => {
  const headers = new HeaderList();
  setDefaultContentType(headers, Buffer.from(body, 'latin1'));
  expect(headers.get('content-type')).toBe(type);
});

it('keeps an explicitly set type', () => {
  const headers = HeaderList.of(['content-type', 'application/json']);
  setDefaultContentType(headers, Buffer.from('{}'));
  expect(headers.getAll('content-type')).toEqual(['application/json']);
});
