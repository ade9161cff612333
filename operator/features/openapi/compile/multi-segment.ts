// Finds the path parameters whose values can contain slashes. OpenAPI has no such parameters, so each generator marks
// them in its own way.

import {
  type OperationRules,
  type ParameterRules,
  relatedSchemas,
  type SchemaRules,
  templateParts,
} from '#proxy/common/contract/api-rules.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';

type MultiSegment = NonNullable<OperationRules['multiSegment']>;

/** `{+path}` and `{name=shelves/*}` are Google's, `{proxy+}` is Amazon's, `{*path}` Spring's, and `{path:path}` Starlette's. */
const markedPlaceholder = /^(?:[+*](?<after>[\w.-]+)|(?<before>[\w.-]+)(?:[+*]|:path|=(?<glob>.*\*.*)))$/;

/** Whether the fields of a path parameter say that clients leave its slashes unescaped. */
export function isMarkedMultiSegment(parameter: Mapping): boolean {
  return ['allowReserved', 'x-multi-segment', 'x-ms-skip-url-encoding'].some((field) => parameter[field] === true);
}

/**
 * Returns the path with plain `{name}` placeholders, and all parameters that can contain slashes. `named` lists the
 * parameters that are already known to be such, from `multiSegmentParameters` or isMarkedMultiSegment().
 */
export function readTemplate(
  path: string,
  parameters: readonly ParameterRules[],
  { named, schemas }: { readonly named: readonly string[]; readonly schemas: readonly SchemaRules[] },
): { template: string; multiSegment: MultiSegment[] } {
  const declared = new Map(parameters.filter((one) => one.in === 'path').map(({ name, schema }) => [name, schema]));
  const multiSegment: MultiSegment[] = [];
  const parts = templateParts(path).map((text, at) => {
    if (at % 2 === 0) return text;
    const { after, before = after, glob } = markedPlaceholder.exec(text)?.groups ?? {};
    const name = before === undefined || (declared.has(text) && !text.includes('/')) ? text : before;
    const own = relatedSchemas(schemas, declared.get(name) ?? 0, true)
      .map((id) => schemas[id]?.pattern?.[0])
      .find(Boolean);
    // A slash in a character class, as in a pattern for base64, does not mean that the server's router accepts slashes.
    const needsSlash = own?.replace(/\[(?:\\.|[^\]\\])*\]/g, '').includes('/') === true;
    const pattern = glob === undefined ? (needsSlash ? own : undefined) : patternOfGlob(glob);
    // Fastify calls its wildcard `*`.
    if (needsSlash || before !== undefined || name === '*' || named.includes(name))
      multiSegment.push({ name, ...(pattern !== undefined && { pattern }) });
    return `{${name}}`;
  });
  return { template: parts.join(''), multiSegment };
}

function patternOfGlob(glob: string): string {
  const wildcards: Readonly<Record<string, string>> = { '*': '[^/]+', '**': '.+' };
  return glob.replace(/\*\*?|[^*]+/g, (part) => (part.startsWith('*') ? (wildcards[part] ?? '') : quoteRegexp(part)));
}
