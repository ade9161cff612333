// Compiles the conditions of a step.

import { CidrSet } from '#proxy/primitives/ip.ts';
import { compile } from '#proxy/primitives/regexp.ts';
import { toBytes } from '#proxy/variables/bytes.ts';
import { compileText } from '#proxy/variables/text.ts';
import type { Run } from './run.ts';
import type { Condition } from './schema.ts';

export type Test = (run: Run) => boolean;

export function compileCondition(condition: Condition): Test {
  const test = compileTest(condition);
  return condition.not === true ? (run) => !test(run) : test;
}

function compileTest({ value: text = '', equals, matches, within, chance }: Condition): Test {
  if (chance !== undefined) return (run) => run.random.random() < chance;
  if (matches !== undefined) return compileMatch(text, matches);
  const value = compileText(text);
  if (equals !== undefined) {
    const other = compileText(equals);
    return ({ variables }) => value(variables) === other(variables);
  }
  if (within !== undefined) {
    const networks = new CidrSet(within);
    return ({ variables }) => networks.has(value(variables));
  }
  return ({ variables }) => {
    const found = value(variables);
    return found !== '' && found !== '0';
  };
}

function compileMatch(text: string, pattern: string): Test {
  const value = compileText(text);
  const regexp = compile(toBytes(pattern));
  if (regexp.groupCount === 0) return ({ variables }) => regexp.test(value(variables));
  const named = Object.entries(regexp.groupNames).map(([name, index]) => ({ name: name.toLowerCase(), index }));
  const isPath = text === '$uri' || text === '$document_uri';
  return ({ variables }) => {
    const groups = regexp.groups(value(variables));
    if (groups === null) return false;
    variables.groups = groups;
    variables.hasDecodedGroups = isPath;
    for (const { name, index } of named) variables.set(name, groups[index] ?? '');
    return true;
  };
}
