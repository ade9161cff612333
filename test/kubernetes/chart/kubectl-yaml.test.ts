// Compares our model of kubectl's YAML parser with the real kubectl, over generated documents. It needs no cluster.

import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { kubectlReadingOf, plainValue } from '#operator/resources/yaml/kubectl-reading.ts';
import { readYaml } from '#operator/resources/yaml/yaml.ts';
import { mappingOf, memberOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { readDocument } from '#test/support/extensions.ts';
import { fc } from '#test/support/property.ts';
import { helmProgram } from '#test/support/kubernetes/chart.ts';

const words = 'y Y n N yes Yes YES yEs no No NO on On ON oN off Off OFF true True tRue FALSE null ~ 12:30 2024-01-01';
const pieces = ['0', '0', '1', '7', '8', '9', '10', '_', '.', '+', '-', '0x', '0X', '0o', '0O', '0b', 'e', 'E1', 'f'];
const numberLike = fc
  .array(fc.constantFrom(...pieces), { minLength: 1, maxLength: 5 })
  .map((some) => some.join(''))
  // A dash alone starts a list, JSON has no negative zero, and an exponent of three digits may overflow.
  .filter((text) => text !== '-' && !/^-[0_.xob]*(?:e|$)|e[-+_]*(?:\d_*){3}/i.test(text));
const plain = fc.oneof(fc.constantFrom(...words.split(' '), `0x${'f'.repeat(40)}`), numberLike, numberLike);
const scalar = fc.oneof({ weight: 5, arbitrary: plain }, { weight: 1, arbitrary: plain.map((text) => `'${text}'`) });

/** The lines of a mapping. `merges` are the values that its `<<` may have. */
function mapping(...merges: string[]) {
  // Our parser reports a number as a repeated key if it follows a merge that has it too.
  const entry = fc.tuple(
    fc.constantFrom('a', 'b', 'c', 'on', 'n', ...(merges.length > 0 ? ['<<', '<<'] : ['010', '200'])),
    scalar,
    fc.nat(),
  );
  return fc
    .uniqueArray(entry, { selector: ([key]) => key, minLength: 1, maxLength: 4 })
    .map((entries) =>
      entries.map(([key, value, n]) => `      ${key}: ${key === '<<' ? merges[n % merges.length] : value}\n`).join(''),
    );
}

const withMerges = fc
  .tuple(mapping(), mapping('*one'), mapping('*one', '*two', '[*one, *two]', '[*two, *one]'))
  .map(([one, two, three]) => `    one: &one\n${one}    two: &two\n${two}    three:\n${three}`);
const bodies = [
  ...(await fc.sample(scalar, { numRuns: 3000 })).map((text) => `    a: ${text}\n`),
  ...(await fc.sample(withMerges, { numRuns: 1000 })),
];

const documents = bodies.map(
  (data, index) => `apiVersion: easegress.megaease.com/v1alpha1
kind: Pipeline
metadata: { name: p${index} }
spec:
  data:
${data}`,
);

function kubectl(input: string, output: string): string {
  const flags = ['label', '--local', '-f', '-', 'checked=true', '-o', output];
  return execFileSync(join(helmProgram(), '../kubectl'), flags, {
    input,
    encoding: 'utf8',
    stdio: 'pipe',
    maxBuffer: 2 ** 26,
  });
}

const dataOf = (document: unknown): unknown => memberOf(memberOf(document, 'spec'), 'data');

it('predicts what kubectl reads, and warns of each document that it reads differently', () => {
  const lines = kubectl(documents.join('---\n'), 'jsonpath={.spec}{"\\n"}').trimEnd().split('\n');
  expect(lines).toHaveLength(documents.length);
  const results = documents.map((text, index) => {
    const real = mappingOf(JSON.parse(lines[index] ?? ''))['data'];
    const value = readYaml(text).documents[0]?.value;
    const isWarned = readDocument(value, '').findings.some(({ code }) => code === 'AmbiguousYaml');
    const predicted = dataOf(plainValue(kubectlReadingOf(value)));
    return { text: bodies[index], real, predicted, isWarned, differs: !sameValue(dataOf(value), real) };
  });
  expect(results.filter(({ real, predicted }) => !sameValue(real, predicted)).slice(0, 10)).toEqual([]);
  expect(results.filter(({ isWarned, differs }) => isWarned !== differs).slice(0, 10)).toEqual([]);
  expect(new Set(results.map(({ differs }) => differs))).toEqual(new Set([true, false]));
});

it.each(['false', 'off', '10', '1_0', '[a]', "'false'", 'none', '10m', '10.0.0.1'])(
  'warns of the annotation %s exactly if kubectl refuses it',
  (written) => {
    const text = `{ kind: ConfigMap, apiVersion: v1, metadata: { name: a, annotations: { k: ${written} } } }`;
    const { findings } = readDocument(readYaml(text).documents[0]?.value, '');
    const read = expect(() => kubectl(`# YAML\n${text}`, 'name'));
    if (findings.length > 0) read.toThrow(/annotations/);
    else read.not.toThrow();
  },
);
