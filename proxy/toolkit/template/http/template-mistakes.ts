// Finds mistakes in a valid template that affect every request that reaches them: fields that do not exist, invalid
// regular expressions, and output that is not YAML. These are warnings, because that part of the template may never
// run.

import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { compile, RegexpError } from '#proxy/common/primitives/text/regexp.ts';
import { Fault, TemplateError } from '../errors.ts';
import { withMemory } from '../limits.ts';
import type { Tree } from '../tree.ts';
import { commandsOf, fieldsOf } from '../uses.ts';
import { isDict } from '../values.ts';
import { parseYaml } from '../formats/yaml.ts';

type Type = 'root' | 'request' | 'response' | 'url';

const message = ['Header', 'ContentLength', 'RawBody', 'Body', 'JSONBody', 'YAMLBody', 'Proto', 'Cookies'];

/** A test compares these with the objects of template-http.ts, which the operator does not load. */
export const knownFields: Readonly<Record<Type, readonly string[]>> = {
  root: ['claims', 'data', 'namespace', 'params', 'req', 'requests', 'resp', 'responses'],
  request: [
    ...message,
    ...'Method URL RequestURI NormalizedPath SentTarget Host RemoteAddr TLS ProtoMajor ProtoMinor'.split(' '),
    ...'UserAgent Referer username FormValue Cookie'.split(' '),
  ],
  response: [...message, 'StatusCode', 'Status'],
  url: 'Path RawPath RawQuery Scheme Host Fragment Query EscapedPath RequestURI String Hostname Port'.split(' '),
};

const titles = { root: 'the data of a template', request: 'a request', response: 'a response', url: 'a URL' };

/**
 * `fields` are those that the filter reads from the output; none if the output need not be a map. Null stands for a
 * template of a step, which prints no YAML and may read the item of a loop.
 */
export function mistakesIn(tree: Tree, fields: readonly string[] | null): string[] {
  const found = new Map<string, number>();
  for (const { names, fromRoot, at } of fieldsOf(tree)) {
    if (fields === null && (names[0] === 'item' || names[0] === 'index')) continue;
    const problem = fromRoot ? fieldProblem('root', names) : null;
    if (problem !== null && !found.has(problem)) found.set(problem, at);
  }
  for (const { operands } of commandsOf(tree)) {
    const [first, pattern] = operands;
    if (first?.kind !== 'function' || !/^(?:mustR|r)egex(?!QuoteMeta)/.test(first.name)) continue;
    if (pattern?.kind !== 'constant') continue;
    const problem = patternProblem(String(pattern.value));
    if (problem !== null) found.set(problem, pattern.at);
  }
  const placed = Array.from(found, ([reason, at]) => new TemplateError(reason, tree.source, at).message);
  return fields === null ? placed : [...placed, ...outputProblems(tree, fields)];
}

function fieldProblem(type: Type, [name, ...rest]: readonly string[]): string | null {
  if (name === undefined) return null;
  const known = knownFields[type];
  if (!known.includes(name)) {
    const meant = known.find((one) => one.toLowerCase() === name.toLowerCase()) ?? nearest(name, known);
    const hint = meant === null ? `expected one of ${known.join(', ')}` : `did you mean \`.${meant}\`?`;
    return `${titles[type]} has no field \`.${name.slice(0, 80)}\`; ${hint}`;
  }
  if (name === 'URL') return fieldProblem('url', rest);
  if (type !== 'root' || !name.startsWith('re')) return null;
  // `requests` and `responses` are followed by a namespace.
  return fieldProblem(name.startsWith('req') ? 'request' : 'response', name.endsWith('s') ? rest.slice(1) : rest);
}

function patternProblem(pattern: string): string | null {
  try {
    compile(pattern);
    return null;
  } catch (error) {
    if (error instanceof RegexpError) return error.message;
    throw error;
  }
}

const maxParsedBytes = 16 * 1024 * 1024;
const placeholder = 'value-of-action';

function outputProblems(tree: Tree, fields: readonly string[]): string[] {
  const text = skeletonOf(tree);
  if (text === null) return [];
  let output: unknown;
  try {
    output = withMemory(maxParsedBytes, () => parseYaml(text, { asTexts: true }));
  } catch (error) {
    if (!(error instanceof Fault)) throw error;
    return [`the template prints ${error.message}, so the filter fails; check its indentation and quotes`];
  }
  if (fields.length === 0 || output === null || output === '') return [];
  if (!isDict(output)) {
    return text.includes(placeholder) ? [] : [`the template must print a map with fields such as \`${fields[0]}\``];
  }
  const { statusCode: status } = output;
  if (!fields.includes('statusCode') || typeof status !== 'string') return [];
  return /^(?:[2-5]\d\d)?$/.test(status) || status.includes(placeholder)
    ? []
    : [`\`statusCode\` is ${JSON.stringify(status.slice(0, 80))}, so the filter fails; use one from 200 to 599`];
}

/** The output with a placeholder word for each action. Null if actions may determine its structure. */
function skeletonOf({ root, source }: Tree): string | null {
  if (/indent|\\n|Pretty|Yaml/.test(source)) return null;
  let text = '';
  for (const node of root) {
    if (node.kind === 'text') text += node.text;
    else if (node.kind !== 'action') return null;
    else if (node.pipeline.variables.length > 0) continue;
    else if (isInValue(text.slice(text.lastIndexOf('\n') + 1))) text += placeholder;
    else return null;
  }
  return text;
}

/** After `key: `, in a plain value or an open quote. Elsewhere an action may print keys, commas or nothing. */
function isInValue(line: string): boolean {
  return /^[ -]*[\w-]+: +(?:\[?"[^"]*|\[?'[^']*|[^\s"'[{|>&*!][^"']*)?$/.test(line);
}
