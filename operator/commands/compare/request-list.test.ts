import { expect, it } from 'vitest';
import { fc } from '#test/support/property.ts';
import { readRequestList } from './request-list.ts';

const read = (text: string, notes: string[] = []) =>
  readRequestList(text.split('\n'), notes).map((one) => one && `${one.method} ${one.host}${one.target}`);

it.each([
  ['URL\nhttps://a.test/b,c', 'GET a.test/b,c'],
  ['"https://a.test/b,c"', 'GET a.test/b,c'],
  ['a.test/b?fields=id,url', 'GET a.test/b?fields=id,url'],
  ['"Address","Status Code"\n"https://a.test/b c","200"', 'GET a.test/b%20c'],
  ['sep=;\nExport;;\nMethod;Host;Path\n;;\npost;a.test;/b', 'POST a.test/b'],
  ['Note\trequest_uri\n\t/b', 'GET /b'],
  ['head HTTPS://a.test?b', 'HEAD a.test/?b'],
  ['https://Bücher.test:8443/b', 'GET xn--bcher-kva.test:8443/b'],
  ['ftp://a.test/b', null],
  [JSON.stringify({ log: '10.0.0.1 - - [now] "GET /b HTTP/1.1" 200\n', stream: 'stdout' }), 'GET /b'],
])('reads %j', (text, expected) => {
  expect(read(text)).toEqual([expected]);
});

it('asks for a header row if all lines seem to have columns', () => {
  const notes: string[] = [];
  read('a.test/b,200\nGET;a.test/c', notes);
  expect(notes).toEqual([expect.stringContaining('header row')]);
});

it('finds the URL whatever the other cells contain', async () => {
  const property = fc.property(fc.constantFrom(',', ';', '\t'), fc.string(), (by, text) => {
    const row = [`"${text.replaceAll('"', '""')}"`, 'a.test/b', text].join(by);
    return read(`note${by}url${by}rest\n${row}`)[0] === 'GET a.test/b';
  });
  await fc.assert(property, { numRuns: 1000 });
});
