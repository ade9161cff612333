import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { ownGroup } from '#operator/resources/index.ts';
import { keyOf } from '#operator/resources/object.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { compile } from '#test/support/extensions.ts';
import { objectsFromYaml } from '#test/support/fixtures/objects.ts';
import { sortFindings } from './own-findings.ts';
import { optionsOf } from '#test/support/extensions.ts';

const examples = globSync('operator/compile/testdata/*/objects.yaml');

it.each(examples)('other objects do not fix any error that is local to an object in %s', (file) => {
  const all = objectsFromYaml(readFileSync(file, 'utf8'));
  const { diagnostics } = compile(all);
  for (const object of all.filter(({ kind }) => kinds.get(kind)?.group === ownGroup)) {
    const errors = sortFindings(object, optionsOf()).own.filter(({ severity }) => severity === 'error');
    expect(diagnostics.get(keyOf(object)) ?? []).toEqual(expect.arrayContaining(errors));
  }
});
