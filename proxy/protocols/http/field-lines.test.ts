// Heads of several connections arrive in interleaved pieces through one read buffer, are edited as filters would edit
// them, and are rendered only after all of them were read. Each rendered head must be exactly its own header list.

import { expect, it } from 'vitest';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { MessageParser, parseEvent, type Role } from '#proxy/protocols/http1/parser.ts';
import { fc } from '#test/support/property.ts';
import { noBody, requestHead } from './client-head.ts';
import { parserLimits } from './limits.ts';
import { framingMode, renderHead } from './response-head.ts';

type Field = [name: string, value: string];

/** Few names, so that they repeat. Several differ only in case, in their length or in one byte. */
const name = fc.constantFrom(
  ...'A a Ab Abc Abcd Abcde Cookie cookie X-Secret X-Fetch-1-Mode X-Fetch-2-Mode'.split(' '),
  'X-Long'.repeat(12),
);
const value = fc.oneof(fc.constantFrom('', 'same'), fc.stringMatching(/^[!-~\x80-\xff][\t -~\x80-\xff]{0,30}[!-~]$/));
const space = fc.constantFrom(' ', ' ', ' ', '', '  ', '\t');
const removedByParser = fc.constantFrom('Keep-Alive', 'proxy-connection', 'X-Listed');
const line = fc.record({
  name: fc.oneof({ arbitrary: name, weight: 5 }, removedByParser),
  before: space,
  value,
  after: fc.constantFrom('', '', '', ' ', '\t'),
});
const edit = fc.record({ kind: fc.constantFrom('delete', 'set', 'append', 'overwrite', 'reverse'), name, value });
const connection = fc.record({
  lines: fc.array(line, { maxLength: 12, size: 'max' }),
  edits: fc.array(edit, { maxLength: 3 }),
  readSizes: fc.array(fc.integer({ min: 1, max: 150 }), { maxLength: 4 }),
});

const roles = {
  request: {
    received: 'GET / HTTP/1.1\r\nHost: a\r\n',
    render: (headers: HeaderList) =>
      requestHead(
        { method: 'GET', target: '/', authority: 'a', scheme: 'http', headers },
        { pathPrefix: '', host: 'a', bodyLength: noBody, upgrade: false },
      ),
    sent: (fields: string) => `GET / HTTP/1.1\r\nHost: a\r\n${fields}Via: 1.1 easegress\r\n\r\n`,
  },
  response: {
    received: 'HTTP/1.1 103 Early Hints\r\n',
    render: (headers: HeaderList) => renderHead({ status: 103, reason: '', headers }, framingMode.none, 0, ''),
    sent: (fields: string) => `HTTP/1.1 103 Early Hints\r\n${fields}\r\n`,
  },
};

it.each(['request', 'response'] as const)(
  'sends no removed field of a %s, and no byte of another connection',
  async (role) => {
    const { received, render, sent } = roles[role];
    await fc.assert(
      fc.property(fc.array(connection, { minLength: 2, maxLength: 4 }), (connections) => {
        const heads = connections.map(({ lines, readSizes }) => {
          const fields = lines.map((each) => `${each.name}:${each.before}${each.value}${each.after}\r\n`);
          return { text: `${received}${fields.join('')}Connection: x-listed\r\n\r\n`, readSizes };
        });
        const lists = parseInterleaved(role, heads);
        for (const [index, { lines, edits }] of connections.entries()) {
          const headers = lists[index] as HeaderList;
          const kept = lines.filter((each) => !/^(Keep-Alive|proxy-connection|X-Listed)$/.test(each.name));
          expect(fieldsOf(headers)).toEqual(kept.map((each) => [each.name, each.value]));
          const edited = headers.clone();
          for (const each of edits) applyEdit(edited, each.kind, [each.name, each.value]);
          for (const list of [edited, headers])
            expect(render(list)).toBe(
              sent(
                fieldsOf(list)
                  .map((field) => `${field.join(': ')}\r\n`)
                  .join(''),
              ),
            );
        }
      }),
      { numRuns: 150 },
    );
  },
);

it('parses and renders more names than it can remember', () => {
  for (let round = 0; round < 30; round++) {
    const fields = Array.from({ length: 90 }, (_, i) => `X-${round}-${i}: ${i}\r\n`).join('');
    const text = `${roles.request.received}${fields}pRoXy-CONNECTION: x\r\n\r\n`;
    const [headers] = parseInterleaved('request', [{ text, readSizes: [] }]) as [HeaderList];
    headers.append(round % 2 === 0 ? 'transfer-ENCODING' : `KEEP-alive`, 'x');
    expect(roles.request.render(headers)).toBe(roles.request.sent(fields));
  }
});

function parseInterleaved(role: Role, heads: readonly { text: string; readSizes: readonly number[] }[]): HeaderList[] {
  const shared = Buffer.alloc(4096);
  const readers = heads.map((head) => ({ ...head, at: 0, parser: new MessageParser(role, parserLimits) }));
  for (let turn = 0; readers.some(({ at, text }) => at < text.length); turn++) {
    for (const reader of readers.filter(({ at, text }) => at < text.length)) {
      const size = shared.write(reader.text.slice(reader.at).slice(0, reader.readSizes[turn]), 'latin1');
      reader.at += size;
      const event = reader.parser.next(shared.subarray(0, size), 0);
      expect(event).toBe(reader.at === reader.text.length ? parseEvent.head : parseEvent.more);
      shared.fill('#');
    }
  }
  return readers.map(({ parser }) => parser.headers);
}

function applyEdit(headers: HeaderList, kind: string, [name, value]: Field): void {
  if (kind === 'delete') headers.delete(name.toLowerCase());
  if (kind === 'set') headers.set(name, value);
  if (kind === 'append') headers.append(name, value);
  // Some filters write into the arrays.
  if (kind === 'overwrite' && headers.names.includes(name)) headers.values[headers.names.lastIndexOf(name)] = value;
  if (kind === 'reverse') for (const array of [headers.names, headers.values]) array.reverse();
}

function fieldsOf({ names, values }: HeaderList): Field[] {
  return names.map((each, index) => [each, values[index] ?? '']);
}
