import { expect, it } from 'vitest';
import { readEntries } from './custom-data.ts';

it.each([
  ['a tab', 'ada:\r\n\tplan: gold\r\n', /Line 2 is indented with a tab/],
  ['a no-break space after a key', 'ada:\n  plan:\u00a0gold\n  zip: 1\n', /Line 2 has a no-break/],
  ['indentation with no-break spaces', 'ada:\n\u00a0\u00a0plan: gold\n', /Line 2 has a no-break/],
  ['a code fence', '```yaml\nada: {plan: gold}\n```\n', /Line 1 is a Markdown code fence/],
  ['CSV', 'name,plan\nada,gold\n', /write one entry per line/],
  ['a file for egctl', 'name: plans\nkind: CustomData\nlist:\n- name: ada\n', /entries below its `list`/],
])('names the cause if custom data has %s, without quoting the data', (_, text, cause) => {
  expect(() => readEntries(text)).toThrow(cause);
  expect(() => readEntries(text.replaceAll('ada', 'k3y'))).not.toThrow('k3y');
});

it('keeps a no-break space inside a value', () => {
  expect(readEntries('ada: {quota: 5\u00a0GB}').get('ada')).toEqual({ quota: '5\u00a0GB' });
});
