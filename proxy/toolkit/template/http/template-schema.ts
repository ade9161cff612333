// Fields that filters with a template share, and validation of templates when an object is applied.

import { z } from 'zod';
import type { Placement } from '#proxy/common/contract/placement.ts';
import { text } from '#proxy/common/primitives/schema/fields.ts';
import { TemplateError } from '../errors.ts';
import { compileTemplate } from '../template.ts';
import type { Tree } from '../tree.ts';
import { fieldsOf, requiredParams } from '../uses.ts';
import { mistakesIn } from './template-mistakes.ts';
import { outputProblems } from './template-output.ts';

const delimiters = {
  leftDelim: text('Opening delimiter of actions; the default is `{{`.', 16).optional(),
  rightDelim: text('Closing delimiter of actions; the default is `}}`.', 16).optional(),
};

export const templateFields = {
  template: text('Go template that prints YAML.', 65_536).optional(),
  ...delimiters,
};

/** What both builders read from the output of their template, as built-message.ts does. */
export const builtFields = {
  headers: z.record(z.string(), z.union([z.string(), z.array(z.unknown())])),
  body: z.string(),
};

interface TemplateSpec {
  readonly template?: string | undefined;
  readonly leftDelim?: string | undefined;
  readonly rightDelim?: string | undefined;
}

type Findings = [path: string, message: string, code?: 'SuspiciousValue'][];

/** Finds a mistake that only one kind of filter can make. */
type OwnCheck = (tree: Tree) => string | null;

/** Reports mistakes with their line and column in the template. `output` has the fields that the filter reads. */
export function checkTemplate(spec: TemplateSpec, output?: z.ZodObject, ownCheck?: OwnCheck): Findings {
  if (spec.template === undefined) return [];
  try {
    const { tree } = compileTemplate(spec.template, spec);
    const mistakes = [...mistakesIn(tree), ...outputProblems(tree, output, spec)].concat(ownCheck?.(tree) ?? []);
    return mistakes.map((message) => ['template', message, 'SuspiciousValue']);
  } catch (error) {
    if (error instanceof TemplateError) return [['template', error.message]];
    throw error;
  }
}

/** For filters that have either a template or a source namespace. */
export function checkSource(
  spec: TemplateSpec & { readonly sourceNamespace?: string | undefined },
  output: z.ZodObject,
  ownCheck?: OwnCheck,
): Findings {
  const hasTemplate = (spec.template ?? '') !== '';
  const hasSource = (spec.sourceNamespace ?? '') !== '';
  if (hasTemplate && hasSource) {
    return [['sourceNamespace', '`template` and `sourceNamespace` are mutually exclusive; remove one of them']];
  }
  if (!hasTemplate && !hasSource) return [['template', 'set either `template` or `sourceNamespace`']];
  return checkTemplate(spec, output, ownCheck);
}

export function checkRequiredTemplate(spec: TemplateSpec, ownCheck?: OwnCheck): Findings {
  return (spec.template ?? '') === ''
    ? [['template', '`template` is required']]
    : checkTemplate(spec, undefined, ownCheck);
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

export function readsClaims(spec: TemplateSpec): Placement {
  const tree = spec.template?.includes('.claims.') === true ? treeOf(spec) : null;
  // A template with a condition or a default may be written for anonymous requests too.
  if (tree === null || /\b(?:if|with|default|or)\b/.test(tree.source)) return {};
  return { readsClaims: fieldsOf(tree).some(({ names, fromRoot }) => fromRoot && names[0] === 'claims') };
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
