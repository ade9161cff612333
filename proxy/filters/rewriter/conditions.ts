// Compiles the conditions of a step.

import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { compile, type Regexp } from '#proxy/common/primitives/text/regexp.ts';
import { toBytes } from '#proxy/toolkit/variables/bytes.ts';
import { compileText, constantOf } from '#proxy/toolkit/variables/text.ts';
import { settlePath } from '#proxy/toolkit/fields/path-match.ts';
import type { Run } from './run.ts';
import type { Condition } from './schema.ts';

export type Test = (run: Run) => boolean;

export function compileCondition(condition: Condition): Test {
  const test = compileTest(condition);
  return condition.not === true ? (run) => !test(run) : test;
}

function compileTest({ value: text = '', equals, matches, within, chance }: Condition): Test {
  if (chance !== undefined) return (run) => run.random.random() < chance;
  if (matches !== undefined) {
    const regexp = compile(toBytes(matches));
    return settling(text, (path) => regexp.test(path), compileMatch(text, regexp));
  }
  const value = compileText(text);
  if (equals !== undefined) {
    const other = compileText(equals);
    const constant = constantOf(equals);
    const test: Test = ({ variables }) => value(variables) === other(variables);
    return constant === null ? test : settling(text, (path) => path === constant, test);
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

/** A condition must hold for all interpretations of the path or for none. `holds` receives each as bytes. */
function settling(text: string, holds: (path: string) => boolean, test: Test): Test {
  if (!pathVariable.test(text)) return test;
  const decide = (path: string): boolean => holds(toBytes(path));
  return (run) => {
    const { variables } = run;
    if (!variables.hasPlainPath) settlePath(variables.ctx, variables.request, decide);
    return test(run);
  };
}

const pathVariable = /^\$\{?(?:document_)?uri\}?$/i;

function compileMatch(text: string, regexp: Regexp): Test {
  const value = compileText(text);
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
