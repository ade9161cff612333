// Compares what a template prints with what its filter reads, without running the template. Each action stands for a
// placeholder word, and the text is parsed as YAML, so block style, flow style and JSON are treated alike. If an action
// may determine the structure, that part of the output is not judged.

import type { z } from 'zod';
import { isMapping, type Mapping, ownValue } from '#proxy/common/primitives/mapping.ts';
import { shapeOf } from '#proxy/common/primitives/schema/shape.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { abridged, quoted } from '#proxy/common/primitives/text/wording.ts';
import { Fault } from '../errors.ts';
import { parseYaml } from '../formats/yaml.ts';
import { withMemory } from '../limits.ts';
import { functionOf } from '../strict.ts';
import type { Node, Pipeline, Tree } from '../tree.ts';

const maxParsedBytes = 16 * 1024 * 1024;
const maxVariants = 16;
const maxCheckedLength = 65_536;
const maxProblems = 4;
const placeholder = 'value-of-action';

/** `output` describes the fields that the filter reads. `spec` is the filter, whose own fields the output may replace. */
export function outputProblems(tree: Tree, output: z.ZodObject | undefined, spec: object): string[] {
  const exact = exactSkeletonOf(tree);
  const whole = exact === null ? null : parsed(exact);
  if (whole instanceof Fault)
    return [`the template prints ${whole.message}, so the filter fails; check its indentation and quotes`];
  if (output === undefined) return [];
  // A line that only has actions may print any fields, but leaves those of the other lines as they are.
  const texts = outputsOf(tree).map((text) => text.replaceAll(actionLine, ''));
  const variants = texts.map(parsed);
  const found = variants.flatMap((value) => (value instanceof Fault ? [] : [...misfits(value, output, '')]));
  if (variants.some((value) => value instanceof Fault)) found.push(...misspeltLines(texts.join('\n'), output));
  const replaced = Object.entries(spec).flatMap(([name, value]) =>
    Boolean(value) && name in output.shape && variants.every((one) => isMapping(one) && isMapping(one[name]))
      ? `the \`${name}\` that the template prints replaces the filter's whole \`${name}\`; print all of these changes, or use two filters`
      : [],
  );
  // A YAML anchor may be defined under any field.
  return /:\s+&\w/.test(tree.source) ? replaced : [...new Set(found), ...replaced].slice(0, maxProblems);
}

const actionLine = new RegExp(`^[ \\t]*(?:${placeholder}[ \\t]*)+$`, 'gm');

/** Returns a warning if the template can print text that is neither empty nor one of `results`. */
export function unknownResult(tree: Tree, results: readonly string[]): string | null {
  const wrong = outputsOf(tree)
    .filter((text) => !text.includes(placeholder))
    .map((text) => ({ text: text.trim(), value: parsed(text) }))
    // Conditions that exclude each other appear together in a variant, which then has several results.
    .find(
      ({ text, value }) =>
        value !== null && value !== '' && !text.split(/(?=result)|\W+/).some((word) => results.includes(word)),
    );
  if (wrong === undefined) return null;
  return `the template prints ${quoted(wrong.text)}, which gives the result \`unknown\`; print nothing, or \`result0\` to \`result9\` within \`{{ if … }}\``;
}

/** Returns a Fault for text that is not YAML. */
function parsed(text: string): unknown {
  try {
    return withMemory(maxParsedBytes, () => parseYaml(text, { asTexts: true }));
  } catch (error) {
    if (error instanceof Fault) return error;
    throw error;
  }
}

/** Each variant is parsed, so a long template gets fewer of them. */
function outputsOf({ root, source }: Tree): string[] {
  return variantsOf(root).slice(0, 1 + Math.ceil(maxCheckedLength / source.length));
}

/** The output if no condition holds, and then the output for each branch that is taken alone. */
function variantsOf(nodes: readonly Node[]): string[] {
  const choices = nodes.map((node, index) => {
    // Several conditions may complete one word, as in `4{{ if … }}01{{ end }}`, so the word alone proves nothing.
    const previous = nodes[index - 1];
    if (
      'body' in node &&
      previous?.kind === 'text' &&
      /\w$/.test(previous.text) &&
      !/^[\s,]/.test(textAtStart(node.body.nodes))
    )
      return [placeholder];
    if ('body' in node) return [...variantsOf(node.body.otherwise), ...variantsOf(node.body.nodes)];
    if (node.kind === 'action') return [printedBy(node.pipeline)];
    return [node.kind === 'text' ? node.text : node.kind === 'template' ? placeholder : ''];
  });
  const base = choices.map(([first = '']) => first);
  const branches = choices.flatMap((texts, index) => texts.slice(1).map((text) => ({ index, text })));
  return [base.join(''), ...branches.slice(0, maxVariants).map(({ index, text }) => base.with(index, text).join(''))];
}

function textAtStart([first]: readonly Node[]): string {
  return first?.kind === 'text' ? first.text : '';
}

/** A stand-in for what an action prints. Only comparisons and `dict … | toJson` reveal their form. */
function printedBy({ variables, commands }: Pipeline): string {
  if (variables.length > 0) return '';
  const names = commands.map(functionOf).join(' ');
  if (/(?:^| )(?:eq|ne|lt|le|gt|ge|not|hasPrefix|hasSuffix|contains)$/.test(names)) return 'true';
  const [, ...operands] = commands[0]?.operands ?? [];
  const inner = operands[0]?.kind === 'pipeline' && names === 'toJson' ? operands[0].pipeline.commands : [];
  if (inner.length === 1) return printedBy({ variables, commands: [...inner, ...commands], at: 0 });
  if (names !== 'dict toJson') return placeholder;
  const keys = operands.flatMap((key, index) => (index % 2 === 0 && key.kind === 'constant' ? String(key.value) : []));
  return `{${keys.map((key) => `${key.replaceAll(/[^\w-]/g, '_')}: ${placeholder}`).join(', ')}}`;
}

function* misfits(value: unknown, schema: z.ZodType, path: string): Generator<string> {
  const shape = shapeOf(schema);
  // An action may complete any text, but only one at the start can make a map or list of it.
  const isOpen =
    typeof value === 'string' && (shape.type === 'leaf' ? value.includes(placeholder) : value.startsWith(placeholder));
  if (value === null || value === '' || isOpen) return;
  // Text in place of a map or list is not quoted, because it may be a header with a credential.
  const form = typeof value === 'string' ? 'text' : Array.isArray(value) ? 'a list' : 'a map';
  const fails = (remedy: string, found = form): string => `\`${path}\` is ${found}, so the filter fails; ${remedy}`;
  if (shape.type === 'leaf') {
    const issue = schema.safeParse(value).error?.issues[0];
    if (issue === undefined) return;
    const valid = issue.code === 'invalid_value' ? `one of ${issue.values.filter(Boolean).join(', ')}` : issue.message;
    if (typeof value === 'string') yield fails(`use ${valid}`, quoted(value));
    else yield fails('print text, in quotes or as a block with `|`');
  } else if (shape.type === 'list') {
    if (!Array.isArray(value)) yield fails('print a list');
  } else if (!isMapping(value)) {
    const example = shape.type === 'object' ? ` with fields such as \`${Object.keys(shape.fields)[0]}\`` : '';
    yield path === '' ? `the template must print a map${example}` : fails(`print a map${example}`);
  } else {
    for (const [name, member] of Object.entries(value)) {
      if (name.includes(placeholder)) continue;
      const field =
        shape.type === 'object' ? ownValue(shape.fields, name) : shape.type === 'map' ? shape.value : undefined;
      const below = (path === '' ? '' : `${path}.`) + abridged(name, 80);
      if (field !== undefined) yield* misfits(member, field, below);
      else if (shape.type === 'object') yield unknownField(below, meantField(name, shape.fields), shape);
    }
  }
}

/** Names that other filters and gateways use for the same thing. */
const synonyms: Readonly<Record<string, string>> = {
  status: 'statusCode',
  code: 'statusCode',
  path: 'url',
  url: 'path',
  remove: 'del',
};

function meantField(name: string, fields: Mapping): string | null {
  return nearest(ownValue(synonyms, name) ?? name, Object.keys(fields));
}

/** An ignored field can do harm: a refusal with `status: 403` is sent with 200. */
function unknownField(
  path: string,
  meant: string | null,
  { fields, unknown }: { fields: Mapping; unknown: string },
): string {
  const known = Object.keys(fields).map((one) => `\`${one}\``);
  const forContent = 'body' in fields ? ', so print content as the text of `body`' : '';
  const remedy = meant === null ? `it only reads ${known.join(', ')}${forContent}` : `did you mean \`${meant}\`?`;
  return `the template prints the field \`${path}\`, which this filter ${unknown === 'refuse' ? 'fails on' : 'ignores'}; ${remedy}`;
}

/** Finds misspelt top-level keys line by line, for output that cannot be parsed without running its actions. */
function misspeltLines(text: string, { shape: fields }: z.ZodObject): string[] {
  return Array.from(new Set(text.match(/^[\w-]+(?=:(?:\s|$))/gm))).flatMap((name) => {
    const meant = name in fields ? null : meantField(name, fields);
    return meant === null ? [] : unknownField(name, meant, { fields, unknown: 'drop' });
  });
}

/** The output with a placeholder word for each action. Null if actions may determine its structure. */
function exactSkeletonOf({ root, source }: Tree): string | null {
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
