import { globSync, readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { compile } from '#operator/compile/compile.ts';
import { ownGroup, resourceKindsByName } from '#operator/resources/index.ts';
import { keyOf } from '#operator/resources/object.ts';
import { objectsFromYaml } from '#test/support/objects.ts';
import { sortFindings } from './own-findings.ts';

const examples = globSync('operator/compile/testdata/*/objects.yaml');

it.each(examples)('no own error in %s is cured by other objects', (file) => {
  const all = objectsFromYaml(readFileSync(file, 'utf8'));
  const { diagnostics } = compile(all);
  for (const object of all.filter(({ kind }) => resourceKindsByName.get(kind)?.group === ownGroup)) {
    const errors = sortFindings(object, { portMode: 'files' }).own.filter(({ severity }) => severity === 'error');
    expect(diagnostics.get(keyOf(object)) ?? []).toEqual(expect.arrayContaining(errors));
  }
});
