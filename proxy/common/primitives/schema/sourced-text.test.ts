import { describe, expect, it } from 'vitest';
import { z } from 'zod';
import { list, map, text } from './fields.ts';
import { redact } from './redact.ts';
import { isElsewhere, sourced, sourceId, sourcesIn, type ValueSource } from './sourced-text.ts';

const fromSecret = { valueFrom: { secretKeyRef: { name: 'keys', key: 'a' } } };
const fromFile = { valueFrom: { file: 'users.txt' } };
const schema = z.strictObject({
  title: text('A title.'),
  secret: sourced(text('A secret.', 8).meta({ secret: true })).optional(),
  pages: list(z.strictObject({ body: sourced(text('A body.')) }), 8, 'Pages.').default([]),
  byName: map(sourced(text('A key.'), { secrets: true }), 8, 'Keys.').default({}),
});

describe('a text that may come from an external source', () => {
  it.each([
    ['a text', { secret: 'abc' }, true],
    ['a text that is too long', { secret: 'abcdefghi' }, false],
    ['a Secret where nobody sees the text', { secret: fromSecret, byName: { a: fromSecret } }, true],
    ['a Secret where others see it', { pages: [{ body: fromSecret }] }, false],
    ['a file', { secret: fromFile, pages: [{ body: fromFile }] }, true],
    ['two sources', { secret: { valueFrom: { ...fromSecret.valueFrom, ...fromFile.valueFrom } } }, false],
    ['no source', { secret: { valueFrom: {} } }, false],
  ])('validates %s correctly', (_, fields, valid) => {
    expect(schema.safeParse({ title: '', ...fields }).success).toBe(valid);
  });

  it('is found wherever it appears, even in a value that is otherwise invalid', () => {
    const value = {
      title: 1,
      secret: fromSecret,
      pages: [{ body: 'a' }, { body: fromFile }, 1],
      byName: { 'a.b': fromSecret },
    };
    expect(sourcesIn(schema, value)).toEqual([
      { path: ['secret'], source: fromSecret.valueFrom },
      { path: ['pages', 1, 'body'], holder: 'ConfigMap', source: fromFile.valueFrom },
      { path: ['byName', 'a.b'], source: fromSecret.valueFrom },
    ]);
    expect(sourcesIn(z.strictObject({ title: text('') }), value)).toEqual([]);
  });

  it('shows its source, but never an inline value', () => {
    expect(redact(schema, { secret: fromSecret })).toEqual({ secret: fromSecret });
    for (const secret of ['abc', { valueFrom: 'abc' }, { valueFrom: { secretKeyRef: { name: 'a', kye: 'abc' } } }]) {
      expect(isElsewhere(secret)).toBe(false);
      expect(redact(schema, { secret })).toEqual({ secret: '<redacted>' });
    }
  });

  it.each<[ValueSource, string]>([
    [{ secretKeyRef: { name: 'a', key: 'b' } }, 'Secret//a/b'],
    [{ configMapKeyRef: { name: 'a', key: 'b', namespace: 'c' } }, 'ConfigMap/c/a/b'],
    [{ file: 'a/b.txt' }, 'File/a/b.txt'],
  ])('has an id for the source %j', (source, id) => expect(sourceId(source)).toBe(id));
});
