import { expect, it } from 'vitest';
import { readRequests } from './request-list.ts';

async function read(input: string | Buffer, notes: string[] = []) {
  const requests = await readRequests('-', { stdin: () => Promise.resolve(Buffer.from(input)) }, notes);
  return requests.map((one) => one && `${one.method} ${one.host}${one.target}`);
}

it.each([
  ['# pages\n\n  https://a.test/b,c\r\n', 'GET a.test/b,c'],
  ['a.test/b?fields=id,url', 'GET a.test/b?fields=id,url'],
  ['head HTTPS://a.test?b', 'HEAD a.test/?b'],
  ['https://Bücher.test:8443/b', 'GET xn--bcher-kva.test:8443/b'],
  ['ftp://a.test/b', null],
  [JSON.stringify({ log: '10.0.0.1 - - [now] "GET /b HTTP/1.1" 200\n', stream: 'stdout' }), 'GET /b'],
])('reads %j', async (text, expected) => {
  expect(await read(text)).toEqual([expected]);
});

it.each([
  'Export\nURL,Status\nhttps://a.test/b,200',
  '"Address","Status Code"\n"https://a.test/b c","200"',
  'Method;Host;Path\npost;a.test;/b',
  'https://a.test/b\t200',
])('refuses the table %j, and says how to make a list of it', async (text) => {
  await expect(read(text)).rejects.toThrow('pass only the column with the URLs');
});

it('warns if all URLs may be rows of a table without a header', async () => {
  const notes: string[] = [];
  await read('a.test/b,200\na.test/c,404', notes);
  expect(notes).toEqual([expect.stringContaining('if it is a table')]);
});

it('does not take a log with other messages for a table', async () => {
  const notes: string[] = [];
  const log =
    'reloading, as asked\n10.0.0.1 - - [now] "GET /b HTTP/1.1" 200\n10.0.0.1 - - [now] "GET /c,d HTTP/1.1" 200';
  expect({ requests: await read(log, notes), notes }).toEqual({ requests: [null, 'GET /b', 'GET /c,d'], notes: [] });
});

it('skips a line that is not UTF-8, and names it', async () => {
  const notes: string[] = [];
  expect(await read(Buffer.from('a.test/b\na.test/café\n', 'latin1'), notes)).toEqual(['GET a.test/b']);
  expect(notes).toEqual([expect.stringContaining('first line 2')]);
});

it.each([
  ['an archive', Buffer.from('1f8b0800000000000003', 'hex')],
  ['UTF-16 without a mark', Buffer.from('a.test/b', 'utf16le')],
])('refuses %s', async (_, bytes) => {
  await expect(read(bytes)).rejects.toThrow('--requests is not text; save it as UTF-8');
});
