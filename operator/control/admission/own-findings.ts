// Separates an object's own mistakes from findings that depend on other objects, by observing what compile looks up.
//
// The object is compiled alone, so every lookup of another object fails. A finding depends on other objects if its
// field supplied the name for such a lookup. Equal words can be a coincidence, such as a filter that is named after its
// Service. A second compile therefore puts unique words into those fields, to see which of them reach a lookup. Some
// objects have fixed names that no field supplies, so a finding also counts as dependent if it is about an object that
// was not found.

import { type Diagnostic, diagnosticCodes } from '#proxy/common/contract/diagnostics.ts';
import { isMapping } from '#proxy/common/primitives/mapping.ts';
import { compile } from '#operator/compile/compile.ts';
import { objects } from '#operator/compile/engine/inputs.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import { type FieldPath, formatPath } from '#operator/resources/validation/finding.ts';
import { newFindings } from '#operator/resources/validation/new-findings.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { parseObject } from '#operator/resources/validation/parse-object.ts';

export interface SortedFindings {
  /** Findings that hold regardless of which other objects exist. */
  readonly own: readonly Diagnostic[];
  /** Maps each dependent finding to the name of the compiler input in which the lookup failed. */
  readonly dependent: ReadonlyMap<Diagnostic, string>;
}

const words = /[\w-]+/g;

/** `context`: objects without which this one would not be compiled at all. */
export function sortFindings(
  object: RawObject,
  options: CompilerOptions,
  context: readonly RawObject[] = [],
): SortedFindings {
  const alone = compileAlone(object, options, context);
  const { found, missed } = alone;
  // Parsing sees no other object.
  const later = found.length === 0 ? [] : newFindings(found, parseObject(object, options).diagnostics);
  const byPath = Map.groupBy(later, ({ path }) => path);
  const probes = new Map<string, readonly Diagnostic[]>();
  const marked = (text: string, path: FieldPath): string =>
    text.replace(words, (word) => {
      if (!missed.has(word)) return word;

      const suspects = path.flatMap((_, index) =>
        (byPath.get(formatPath(path.slice(0, index + 1))) ?? []).filter(
          (one) => index === path.length - 1 || mayConcern(one, word),
        ),
      );
      if (suspects.length === 0) return word;
      const probe = `probe${probes.size}x`;
      probes.set(probe, suspects);
      return probe;
    });
  const spec = mapTexts(object.spec, ['spec'], marked);
  const annotations = mapTexts(object.annotations, ['metadata', 'annotations'], marked);
  const dependent = new Map<Diagnostic, string>();
  const probed = probes.size === 0 ? alone : compileAlone({ ...object, spec, annotations }, options, context);
  // If a probe makes the object invalid, the result is inconclusive, so the findings must not deny the object.
  const codes = new Set(found.map(({ code }) => code));
  const isSpoilt = probed.found.some(({ severity, code }) => severity === 'error' && !codes.has(code));
  for (const [probe, suspects] of probes) {
    const input = probed.missed.get(probe) ?? (isSpoilt ? objects.name : undefined);
    if (input !== undefined) for (const one of suspects) dependent.set(one, input);
  }
  for (const one of later) {
    if (one.facts?.related !== undefined && alone.absent.has(one.facts.related)) dependent.set(one, objects.name);
  }
  return { own: found.filter((one) => !dependent.has(one)), dependent };
}

/** Whether a finding on a whole block may be an error about an object that this word of the block names. */
function mayConcern({ code, facts }: Diagnostic, word: string): boolean {
  const entry = diagnosticCodes[code];
  return entry.severity === 'error' && (facts?.related?.includes(word) ?? entry.isTransient);
}

/** `absent`: the keys of failed lookups. `missed`: the words in them, each with the first input that lacked it. */
function compileAlone(object: RawObject, options: CompilerOptions, context: readonly RawObject[]) {
  const missed = new Map<string, string>();
  const absent = new Set<string>();
  const onMiss = (input: string, key: string): void => {
    absent.add(key);
    for (const word of key.match(words) ?? []) if (!missed.has(word)) missed.set(word, input);
  };
  const found = compile([...context, object], { ...options, onMiss }).diagnostics.get(keyOf(object)) ?? [];
  return { found, missed, absent };
}

function mapTexts<T>(value: T, path: FieldPath, map: (text: string, path: FieldPath) => string): T {
  // Type-safe because the shape stays the same.
  if (typeof value === 'string') return map(value, path) as T;
  if (Array.isArray(value)) return value.map((item: unknown, index) => mapTexts(item, [...path, index], map)) as T;
  if (!isMapping(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, item]) => [key, mapTexts(item, [...path, key], map)]),
  ) as T;
}
