import { expect, it } from 'vitest';
import { templateHost } from '#test/support/harness/template-host.ts';
import { fc } from '#test/support/property.ts';
import { parseJsonBody } from './formats/json.ts';
import { compileTemplate } from './template.ts';

const render = (source: string, json: string): string =>
  compileTemplate(source).render(parseJsonBody(json), templateHost).text;

it.each([
  ['lt .a .b', '900', '1000', 'true'],
  ['lt .a 1000', '900', '0', 'true'],
  ['eq .a 19.99', '19.990', '0', 'true'],
  ['eq .a .b', '-0.0', '0', 'true'],
  ['gt .a 9007199254740992', '9007199254740993', '0', 'true'],
  ['lt .a 0.10000000000000000001', '0.1', '0', 'true'],
  ['lt .a .b', '1e999999998', '1e999999999', 'true'],
  ['has 7 .a', '[7.0]', '0', 'true'],
  ['lt .a .b', '900', '"1000"', 'true'],
  ['gt .a 500', '"10000"', '0', 'true'],
  ['le .a .b', '"500.0"', '500', 'true'],
  ['gt .a .b', '500', '"5e2"', 'false'],
  ['lt .a .b', '"900"', '"1000"', 'true'],
  ['gt .a .b', '"10000.00"', '"500"', 'true'],
  ['gt .a .b', '" +10000."', '"500"', 'true'],
  ['gt .a .b', '".1e5"', '"500"', 'true'],
  ['lt .a .b', '"0012345678901234567890"', '"0012345678901234567891"', 'true'],
  ['int .a', '"9999.99"', '0', '9999'],
  ['int .a', '"-0.5"', '0', '0'],
  ['int .a', '"1e3"', '0', '1000'],
  ['int .a', '"9007199254740993.5"', '0', '9007199254740993'],
  ['atoi .a', '"9999.99"', '0', '9999'],
  ['int .a', '"1.2.3"', '0', '0'],
  // Dates, versions and empty headers stay texts.
  ['lt .a .b', '"2029-12-31"', '"2030-01-01"', 'true'],
  ['gt .a .b', '"2030-01-01"', '"2030"', 'true'],
  ['lt .a .b', '"1.10.0"', '"1.9.0"', 'true'],
  ['lt .a .b', '""', '"0"', 'true'],
  ['lt .a .b', '"a,b"', '"b"', 'true'],
  ['lt .a .b', '"2029-12-31 10:00:00,5"', '"2030"', 'true'],
  // `eq` compares texts as texts, the 0 of a body is true, and only steps have stricter functions.
  ['eq .a .b', '"007"', '"7"', 'false'],
  ['eq .a "7"', '7', '0', 'true'],
  ['not .a', '0', '0', 'false'],
  ['.a | default true', 'false', '0', 'true'],
  ['mul .a 100', '19.99', '0', '1900'],
])('%s with %s and %s is %s', (action, a, b, expected) => {
  expect(render(`{{ ${action} }}`, `{"a": ${a}, "b": ${b}}`)).toBe(expected);
});

it.each(['""', '"."', '"1,000"', '"0x10"'])('refuses to order a number against %s', (text) => {
  expect(() => render('{{ gt .a .b }}', `{"a": ${text}, "b": 500}`)).toThrow('text that is not a number');
});

it.each([
  ['1,000', '900'],
  ['900', '1.000,50'],
  ['9,5', '10,5'],
])('refuses to order the amounts "%s" and "%s" as texts', (a, b) => {
  expect(() => render('{{ lt .a .b }}', JSON.stringify({ a, b }))).toThrow('a number with a comma');
});

it('orders numbers as exact arithmetic does, however they are written', async () => {
  const distances = fc.oneof(fc.bigInt(-2n, 2n), fc.bigInt());
  await fc.assert(
    fc.property(
      fc.bigInt(),
      distances,
      fc.integer({ min: -400, max: 400 }),
      fc.constantFrom('', '"'),
      (a, distance, power, quote) => {
        const b = a + distance;
        const json = `{"a": ${a}.00e${power}, "b": ${quote}${b * 1000n}E${power - 3}${quote}}`;
        const source = ['lt', 'le', 'eq', 'ne', 'ge', 'gt'].map((name) => `{{ ${name} .a .b }}`).join();
        // `eq` compares a number and a text as texts.
        const isEqual = a === b && quote === '';
        expect(render(source, json)).toBe([a < b, a <= b, isEqual, !isEqual, a >= b, a > b].join());
      },
    ),
    { numRuns: 500 },
  );
});
