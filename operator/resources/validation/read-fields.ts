// Validates a value with a schema. Returns the findings of inspect.ts, and the issues of zod as messages with the field, its
// value and the expected format.

import { z } from 'zod';
import { memberOf, ownValue } from '#proxy/common/primitives/mapping.ts';
import { isCredentialName } from '#proxy/common/primitives/text/credential-names.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { isSourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { inactiveFields, metaOf, shapeOf, unwrap } from '#proxy/common/primitives/schema/shape.ts';
import { activeOptions, expectedForm, formats } from './expected-form.ts';
import { showValue, type FieldPath, type Finding } from './finding.ts';
import { inspect } from './inspect.ts';

export interface ReadOptions {
  /** Path of the value in its object. */
  readonly at: FieldPath;
  /** Schema of the whole object if `schema` is only a part, to find the right place of misplaced fields. */
  readonly root?: z.ZodType;
}

export interface Read<T> {
  /** Null if a field is invalid. There may be errors even with a value, such as unsupported access restrictions. */
  readonly value: T | null;
  /** The input without unknown and empty fields. */
  readonly cleaned: unknown;
  readonly findings: readonly Finding[];
}

const inactiveBySchema = new WeakMap<z.ZodType, ReadonlyMap<string, boolean>>();

export function readFields<S extends z.ZodType>(schema: S, value: unknown, options: ReadOptions): Read<z.infer<S>> {
  const { at, root = schema } = options;
  const inactive = inactiveBySchema.getOrInsertComputed(
    schema,
    () => new Map(inactiveFields(schema).map(({ path, protects }) => [path, protects])),
  );
  const inspected = inspect(schema, value, { at, root, inactive });
  const parsed = schema.safeParse(inspected.value);
  if (parsed.success) return { value: parsed.data, cleaned: inspected.value, findings: withWarnings(inspected) };
  const issues = wholeIssues(schema, inspected.value, parsed.error.issues);
  const found = issues.map((issue) => issueFinding(schema, inspected.value, issue, options.at));
  return { value: null, cleaned: inspected.value, findings: [...inspected.findings, ...found] };
}

/** A placeholder in a credential already has a more specific finding. */
function withWarnings({ findings, warnings }: ReturnType<typeof inspect>): Finding[] {
  if (warnings.length === 0) return findings;
  const reported = new Set(findings.map(({ path }) => path.join('/')));
  return [...findings, ...warnings.filter(({ path }) => !reported.has(path.join('/')))];
}

/** Reports errors inside a reference once, on the field that contains it. */
function wholeIssues(root: z.ZodType, value: unknown, issues: readonly Issue[]): Issue[] {
  const reported = new Set<string>();
  return issues.flatMap((issue): Issue[] => {
    // If a value has the type of one option of a union and is only too large, the message names that limit.
    const [excess] = (issue.code === 'invalid_union' && issue.errors.find(isOnlyTooBig)) || [];
    if (excess !== undefined) return [{ ...excess, path: issue.path }];
    const field = issue.path.findIndex((_, end) => isSourced(locate(root, value, issue.path.slice(0, end)).schema));
    if (field === -1 || (issue.code === 'too_big' && typeof issue.path[field] === 'number')) return [issue];
    const path = issue.path.slice(0, field);
    const id = path.join('/');
    if (reported.has(id)) return [];
    reported.add(id);
    return [{ code: 'invalid_union', errors: [], path, message: '' }];
  });
}

function isOnlyTooBig(issues: readonly Issue[]): boolean {
  return issues.every(({ code, path }) => code === 'too_big' && path.length === 0);
}

type Issue = z.core.$ZodIssue;

function issueFinding(root: z.ZodType, value: unknown, issue: Issue, at: FieldPath): Finding {
  const steps = issue.path.map((step) => (typeof step === 'number' ? step : String(step)));
  const place = locate(root, value, issue.path);
  const name = fieldName(steps.length === 0 ? at : steps);
  const path = [...at, ...steps];
  const say = (is: string, expected: string): Finding => ({
    code: 'InvalidField',
    path,
    message: `\`${name}\` ${is}; expected ${expected}`,
  });
  if (issue.code === 'invalid_key') return say('is too long', 'a name of at most 1024 characters');
  const shown = showValue(place.value, place.secret);
  if (issue.code === 'custom') {
    const maxEntries: unknown = issue.params?.['mostEntries'];
    if (typeof maxEntries !== 'number') return say(shown, issue.message);
    return say(`has ${Object.keys(place.value as object).length} entries`, `at most ${maxEntries}`);
  }
  if ((issue.code === 'too_big' || issue.code === 'too_small') && Array.isArray(place.value)) {
    const maxEntries = issue.code === 'too_big' ? `at most ${issue.maximum}` : `at least ${issue.minimum}`;
    return say(`has ${place.value.length} entries`, maxEntries);
  }
  if (issue.code === 'too_big' && typeof place.value === 'string') {
    return say(`has ${place.value.length} characters`, `at most ${issue.maximum}`);
  }
  return say(shown, expectedForm(place.schema) + quotesHint(place) + bracketsHint(place) + enumHint(place));
}

/** The last name in the path, with its index: `paths[2]`. */
function fieldName(steps: FieldPath): string {
  let name = '';
  for (const step of steps) name = typeof step === 'number' ? `${name}[${step}]` : step;
  return name.slice(0, 128);
}

interface Located {
  readonly schema: z.ZodType;
  readonly value: unknown;
  readonly secret: boolean;
}

function locate(root: z.ZodType, value: unknown, path: Issue['path']): Located {
  let schema = root;
  let current = value;
  let secret = metaOf(schema).secret;
  for (const each of path) {
    const step = typeof each === 'number' ? each : String(each);
    const shape = shapeOf(schema);
    if (shape.type === 'object') schema = ownValue(shape.fields, String(step)) ?? z.unknown();
    else if (shape.type === 'list') schema = shape.item;
    else if (shape.type === 'map') schema = shape.value;
    else if (shape.type === 'choice') schema = chosenField(shape, current, step);
    else schema = z.unknown();
    current = memberOf(current, step);
    secret ||= metaOf(schema).secret || (shape.type === 'map' && isCredentialName(String(step)));
  }
  return { schema, value: current, secret };
}

function chosenField(
  shape: Extract<ReturnType<typeof shapeOf>, { type: 'choice' }>,
  value: unknown,
  step: string | number,
): z.ZodType {
  if (step === shape.key) return z.enum([...shape.options.keys()]);
  const option = shape.options.get(String(memberOf(value, shape.key)));
  const inner = option === undefined ? null : shapeOf(option);
  return (inner?.type === 'object' ? ownValue(inner.fields, String(step)) : undefined) ?? z.unknown();
}

/** In YAML, `"80"` is a string and `80` a number. */
function quotesHint({ schema, value }: Located): string {
  const bare = unwrap(schema);
  if (formats[metaOf(schema).format] !== undefined) return '';
  if (bare instanceof z.ZodString && (typeof value === 'number' || typeof value === 'boolean')) {
    return '; put it in quotes';
  }
  if (typeof value !== 'string') return '';
  if (bare instanceof z.ZodLiteral) return bare.values.has(Number(value)) ? '; remove the quotes' : '';
  const meant =
    bare instanceof z.ZodNumber ? /^-?\d+(?:\.\d+)?$/ : bare instanceof z.ZodBoolean ? /^(?:true|false)$/ : null;
  return meant?.test(value) === true ? '; remove the quotes' : '';
}

/** For a single value that would be a valid entry. */
function bracketsHint({ schema, value }: Located): string {
  const shape = shapeOf(schema);
  if (shape.type !== 'list' || (typeof value !== 'string' && typeof value !== 'number')) return '';
  return shape.item.safeParse(value).success ? '; put it in square brackets' : '';
}

function enumHint(place: Located): string {
  const bare = unwrap(place.schema);
  if (!(bare instanceof z.ZodEnum) || typeof place.value !== 'string') return '';
  const near = nearest(place.value, activeOptions(place.schema, bare));
  return near === null || near === '' ? '' : `; did you mean \`${near}\`?`;
}
