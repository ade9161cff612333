import { expect, it } from 'vitest';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { fc } from '#test/support/property.ts';
import { admit } from './admission.ts';
import { timeOf } from './fields.ts';
import { policyOf } from './policy.ts';

it.each(['Sun, 06 Nov 1994 08:49:37 GMT', 'Sunday, 06-Nov-94 08:49:37 GMT', 'Sun Nov  6 08:49:37 1994'])(
  'reads the date %s',
  (date) => expect(timeOf(date)).toBe(784_111_777_000),
);

it.each(['3600', 'Sun, 06-Nov-1994 08:49:37 GMT'])('does not read %s as a date', (text) =>
  expect(timeOf(text)).toBeNull(),
);

it('derives finite times from any headers, and never overlooks `private`', async () => {
  const unit = fc.constantFrom(
    'max-age=',
    's-maxage=',
    'stale-if-error=',
    'public',
    '"',
    '\\',
    ',',
    ' ',
    '=',
    '-',
    ';',
    '(',
    ')',
    '1',
    'e',
    '9'.repeat(400),
    '\xff',
  );
  const field = fc.tuple(
    fc.constantFrom('Cache-Control', 'CDN-Cache-Control', 'Age', 'Expires', 'Date', 'ETag', 'Vary'),
    fc.string({ unit }),
  );
  const timing = { sentAt: 0, receivedAt: 1, wallClock: 1e12 };
  const circumstances = { personal: '', policy: policyOf({ expiration: '1m' }, 1000), timing } as const;
  await fc.assert(
    fc.property(fc.array(field, { maxLength: 4 }), (fields) => {
      const head = { status: 200, reason: '', headers: HeaderList.of(...fields) };
      const verdict = admit(head, 0, circumstances);
      // Records are stored as JSON, which has neither NaN nor Infinity.
      expect(JSON.parse(JSON.stringify(verdict))).toEqual(verdict);
      head.headers.append(head.headers.has('cdn-cache-control') ? 'CDN-Cache-Control' : 'Cache-Control', 'private');
      expect(admit(head, 0, circumstances)).toBe('private');
    }),
    { numRuns: 1000 },
  );
});
