import { describe, expect, it } from 'vitest';
import { filterFields } from '#proxy/common/contract/filter-fields.ts';
import { FilterError } from '#proxy/common/contract/filter-tokens.ts';
import { parseFilter } from '#proxy/common/contract/reports/request-filter.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { fc } from '#test/support/property.ts';
import { requestTo } from '#test/support/clients/traffic.ts';
import { matcherOf } from './matcher.ts';

const record = requestTo('shop', {
  status: 503,
  durationMs: 0.4,
  authority: 'Shop.Example:8080',
  target: '/api/caf%C3%A9;sid=canary?key=canary',
  bytesOut: 1024,
  requestHeaders: HeaderList.of(['User-Agent', 'curl/8 (a "b")']),
});

const matches = (filter: string, request = record): boolean => matcherOf(parseFilter(filter))(request);

function errorOf(filter: string): FilterError | null {
  try {
    parseFilter(filter);
    return null;
  } catch (error) {
    if (error instanceof FilterError) return error;
    throw error;
  }
}

describe('a filter expression', () => {
  it.each([
    [' ', true],
    ['status>=500', true],
    ['STATUS = 5XX', true],
    ['status > 5xx', false],
    ['status <= 5xx and status > 4xx', true],
    ['status in (404, 5xx)', true],
    ['status not in (404, 5xx)', false],
    ['method == get && host == shop.example', true],
    ['host == *.example:443', true],
    ['path == /api', false],
    ['path == /api/café*', true],
    ['path contains %c3%a9', true],
    ['path contains canary', false],
    ['duration > 300us and duration < 0.5ms and duration < 1m30s', true],
    ['bytesOut == 1KiB and bytesOut > 1kB', true],
    ['client == 192.0.2.0/24', true],
    ['client in (::1, 10.0.0.0/8)', false],
    ['pipeline == default/shop and server == 10.0.0.1:* and attempts == 1', true],
    ['layer == upstream and error == ""', true],
    [String.raw`header.User-Agent contains "(a \"b\")"`, true],
    ['header.user-agent == “curl/8 *”', true],
    ['header.origin != ""', false],
    ['status == 503 or status == 200 and method == PUT', true],
    ['(status == 503 or status == 200) and method == PUT', false],
    ['not status == 200 and !(method == PUT)', true],
  ])('%s gives %s', (filter, expected) => {
    expect(matches(filter)).toBe(expected);
  });

  it.each([
    ['/api', 0, 'try `path == /api/*`'],
    ['constructor == 1', 0, 'is not a field'],
    ['status', 6, 'ends too early'],
    ['status == ok', 10, 'status == 5xx'],
    ['duration > 200', 11, '200ms'],
    ['client == me', 10, '10.0.0.0/8'],
    ['path > /a', 5, 'contains'],
    ['path =~ ^/a', 5, 'no regular expressions'],
    ['path ~ ^/a', 5, 'no regular expressions'],
    ['path == /a b', 11, 'in quotes'],
    ['path == "/a', 8, 'not closed'],
    ['(status == 1', 12, '`)`'],
    ['header.cookie contains a', 0, 'do not show the header "cookie"'],
    ['query.key == a', 0, 'do not show queries'],
    ['path == "/a?key=*"', 8, 'do not show queries'],
    ['('.repeat(900), 17, 'nested too deeply'],
    [`status in (${'1,'.repeat(40)}1)`, 75, 'at most 32'],
    [' '.repeat(1001), 1000, 'at most 1000'],
  ])('number %# is refused with its position and a remedy', (filter, position, text) => {
    expect(errorOf(filter)).toMatchObject({ position, message: expect.stringContaining(text) as string });
  });

  it('has a valid example for each field', () => {
    expect(Object.values(filterFields).filter(({ example }) => errorOf(example) !== null)).toEqual([]);
  });

  it('is either refused or usable, whatever its text', async () => {
    const words = Object.values(filterFields).flatMap(({ example }) => [example, ...example.split(' ')]);
    const piece = fc.oneof(
      { weight: 8, arbitrary: fc.constantFrom(...words) },
      { weight: 4, arbitrary: fc.constantFrom('and', 'or', 'not', '(', ')', ',', '"', '\\', '%ff', '*', '__proto__') },
      { weight: 1, arbitrary: fc.string({ unit: 'binary', maxLength: 4 }) },
    );
    const isSound = (pieces: string[], glue: string): boolean => {
      const text = pieces.join(glue);
      const error = errorOf(text);
      if (error !== null) return error.position <= text.length;
      return text.trim() === '' || matches(`not (${text})`) !== matches(text);
    };
    const property = fc.property(fc.array(piece, { maxLength: 8 }), fc.constantFrom('', ' ', ' and '), isSound);
    await fc.assert(property, { numRuns: 3000 });
  });

  it('matches wildcards as a regular expression would', async () => {
    const text = (...letters: string[]) => fc.string({ unit: fc.constantFrom(...letters), maxLength: 7 });
    const property = fc.property(text('a', 'b', '*'), text('a', 'b'), (pattern, requestId) => {
      const expected = new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(requestId);
      return matches(`requestId == "${pattern}"`, { ...record, requestId }) === expected;
    });
    await fc.assert(property, { numRuns: 1000 });
  });
});
