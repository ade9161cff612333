// Fields that filters with a template share, and validation of templates when an object is applied.

import { text } from '#proxy/common/primitives/schema/fields.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { TemplateError } from '../errors.ts';
import { compileTemplate } from '../template.ts';
import type { Node, Tree } from '../tree.ts';
import { fieldsOf, requiredParams } from '../uses.ts';
import { mistakesIn } from './template-mistakes.ts';

const delimiters = {
  leftDelim: text('Opening delimiter of actions; the default is `{{`.', 16).optional(),
  rightDelim: text('Closing delimiter of actions; the default is `}}`.', 16).optional(),
};

export const templateFields = {
  template: text('Go template that prints YAML.', 65_536).optional(),
  ...delimiters,
};

interface TemplateSpec {
  readonly template?: string | undefined;
  readonly leftDelim?: string | undefined;
  readonly rightDelim?: string | undefined;
}

type Findings = [path: string, message: string, code?: 'SuspiciousValue'][];

/** Finds a mistake that only one kind of filter can make. */
type OwnCheck = (tree: Tree) => string | null;

/** Reports mistakes with their line and column in the template. `fields` are those that the filter reads from the output. */
export function checkTemplate(spec: TemplateSpec, fields: readonly string[] = [], ownCheck?: OwnCheck): Findings {
  if (spec.template === undefined) return [];
  try {
    const { tree } = compileTemplate(spec.template, spec);
    const mistakes = mistakesIn(tree, fields).concat(ownCheck?.(tree) ?? []);
    return [
      ...mistakes.map((message): Findings[number] => ['template', message, 'SuspiciousValue']),
      ...[...new Set(printedFields(tree.root, spec.template))].flatMap((name) => misspelt(name, fields)),
    ];
  } catch (error) {
    if (error instanceof TemplateError) return [['template', error.message]];
    throw error;
  }
}

/** Keys that start a line of the literal text, and so are at the top level of the output. */
function* printedFields(nodes: readonly Node[], source: string): Iterable<string> {
  for (const node of nodes) {
    if ('body' in node) yield* printedFields([...node.body.nodes, ...node.body.otherwise], source);
    if (node.kind !== 'text') continue;
    const startsLine = node.at === 0 || source[node.at - 1] === '\n';
    for (const { 1: name = '', index } of node.text.matchAll(/^([\w-]+):(?=\s|$)/gm)) {
      if (index > 0 || startsLine) yield name;
    }
  }
}

/** Names that other filters and gateways use for the same thing. */
const synonyms = new Map([
  ['status', 'statusCode'],
  ['code', 'statusCode'],
  ['path', 'url'],
  ['url', 'path'],
]);

/** An ignored field can do harm: a refusal with `status: 403` is sent with 200. */
function misspelt(name: string, fields: readonly string[]): Findings {
  const meant = fields.includes(name) ? null : nearest(synonyms.get(name) ?? name, fields);
  if (meant === null) return [];
  const message = `the template prints the field \`${name}\`, which this filter ignores; did you mean \`${meant}\`?`;
  return [['template', message, 'SuspiciousValue']];
}

/** For filters that have either a template or a source namespace. */
export function checkSource(
  spec: TemplateSpec & { readonly sourceNamespace?: string | undefined },
  fields: readonly string[],
  ownCheck?: OwnCheck,
): Findings {
  const hasTemplate = (spec.template ?? '') !== '';
  const hasSource = (spec.sourceNamespace ?? '') !== '';
  if (hasTemplate && hasSource) {
    return [['sourceNamespace', '`template` and `sourceNamespace` are mutually exclusive; remove one of them']];
  }
  if (!hasTemplate && !hasSource) return [['template', 'set either `template` or `sourceNamespace`']];
  return checkTemplate(spec, fields, ownCheck);
}

export function checkRequiredTemplate(spec: TemplateSpec): Findings {
  return (spec.template ?? '') === '' ? [['template', '`template` is required']] : checkTemplate(spec);
}

export function namespacesRead(
  spec: TemplateSpec & { readonly sourceNamespace?: string | undefined },
): [path: string, namespace: string][] {
  const { template = '', sourceNamespace = '' } = spec;
  if (sourceNamespace !== '') return [['sourceNamespace', sourceNamespace]];
  const tree = /\.re(?:quests|sponses)\./.test(template) ? treeOf(spec) : null;
  const names = (tree === null ? [] : fieldsOf(tree)).flatMap(({ names: [first, second], fromRoot }) =>
    fromRoot && (first === 'requests' || first === 'responses') ? (second ?? []) : [],
  );
  return Array.from(new Set(names), (name) => ['template', name]);
}

export function paramsRead(spec: TemplateSpec): string[] {
  const tree = spec.template?.includes('.params.') === true ? treeOf(spec) : null;
  return tree === null ? [] : requiredParams(tree);
}

/** Null if the template has a mistake, which `checkTemplate` reports. */
export function treeOf(spec: TemplateSpec): Tree | null {
  try {
    return compileTemplate(spec.template ?? '', spec).tree;
  } catch (error) {
    if (error instanceof TemplateError) return null;
    throw error;
  }
}
