import { expect, it } from 'vitest';
import { readYaml } from '../yaml/yaml.ts';
import { parseObjects } from './long-numbers.ts';

const step = '{"request": {"body": {"ids": [9007199254740993, 9007199254740992, 4.5, "9007199254740993"]}}}';
const text = `{"spec": {"flow": [${step}, {"parallel": {"branches": [[${step}]]}}], "data": {"body": 9007199254740993}}}`;

it.each([
  ['a file', readYaml(text).documents[0]?.value],
  ['the API server', parseObjects(text)],
])('keeps the digits in the body of a step from %s, and changes nothing else', (_, parsed) => {
  const kept = { request: { body: { ids: ['{{ 9007199254740993 }}', 2 ** 53, 4.5, '9007199254740993'] } } };
  expect(parsed).toEqual({ spec: { flow: [kept, { parallel: { branches: [[kept]] } }], data: { body: 2 ** 53 } } });
});

it('reads a list in which another object is nested as deeply as the API server allows', () => {
  const deep = `${'['.repeat(9990)}${']'.repeat(9990)}`;
  expect(parseObjects(`{"own": ${text}, "other": ${deep}}`)).toHaveProperty(
    'own.spec.flow.0.request.body.ids.0',
    '{{ 9007199254740993 }}',
  );
});

it('is not misled by digits, quotes and backslashes in long strings', () => {
  const note = '1 "2\\'.repeat(300_000);
  expect(parseObjects(`[${JSON.stringify(note)}, -1.5e-7, ${text}]`)).toEqual([note, -1.5e-7, parseObjects(text)]);
});
