// Reads a document a second time, as kubectl and Helm do. Their parser follows YAML 1.1 for booleans and numbers, and lets a
// merge key overwrite the keys above it. The result has the form of the document, with a `Difference` in place of each value
// that the two readers disagree on. kubectl-differences.ts decides what follows from these.

import {
  boolYaml11Tag,
  constructFromEvents,
  CORE_SCHEMA,
  defineMappingTag,
  defineScalarTag,
  type Event,
  EVENT_ID,
  floatCoreTag,
  getScalarValue,
  intCoreTag,
  mapTag,
  NOT_RESOLVED,
  SCALAR_STYLE,
  Schema,
  YAMLException,
} from 'js-yaml';
import { isMapping, listOf, memberOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';

export class Difference {
  /** What kubectl reads. */
  readonly value: unknown;
  /** The scalar as it is written. Null if a merge key has overwritten the value. */
  readonly text: string | null;

  constructor(value: unknown, text: string | null) {
    this.value = value;
    this.text = text;
  }
}

const readings = new WeakMap<object, unknown>();

/** For a document of readYaml(), or an item of a list in it. Returns the value itself if kubectl reads the same. */
export function kubectlReadingOf(value: unknown): unknown {
  return (typeof value === 'object' && value !== null ? readings.get(value) : undefined) ?? value;
}

/** Replaces each Difference with what kubectl reads. */
export function plainValue(reading: unknown): unknown {
  if (reading instanceof Difference) return plainValue(reading.value);
  if (Array.isArray(reading)) return reading.map(plainValue);
  if (!isMapping(reading)) return reading;
  return Object.fromEntries(Object.entries(reading).map(([key, member]) => [key, plainValue(member)]));
}

/** Null if nothing in the events can differ, which spares most documents the second reading. */
export function readAsKubectl(events: Event[], source: string): unknown[] | null {
  const mayDiffer = (event: Event): boolean =>
    event.type === EVENT_ID.SCALAR &&
    event.style === SCALAR_STYLE.PLAIN &&
    differingScalar.resolve(getScalarValue(source, event), false, '') !== NOT_RESOLVED;
  try {
    return events.some(mayDiffer) ? constructFromEvents(events, { source, schema }) : null;
  } catch (error) {
    if (error instanceof YAMLException) return null;
    throw error;
  }
}

/** Stores `reading` for kubectlReadingOf(). Call it once the aliases of `value` are known to be bounded. */
export function rememberReading(value: unknown, reading: unknown): void {
  if (typeof value !== 'object' || value === null || reading === undefined || reading instanceof Difference) return;
  readings.set(value, reading);
  if (Array.isArray(value)) value.forEach((item, index) => rememberReading(item, memberOf(reading, index)));
  else rememberReading(memberOf(value, 'items'), memberOf(reading, 'items'));
}

const mergeKey = Symbol('<<');

const differingScalar = defineScalarTag<unknown>('!kubectl', {
  implicit: true,
  identify: () => false,
  resolve(text) {
    if (text === '<<') return mergeKey;
    if (!/^(?:[-+.\d]|(?:y|n|yes|no|on|off)$)/i.test(text)) return NOT_RESOLVED;
    const value = scalarOfKubectl(text);
    const isSame = value === CORE_SCHEMA.resolveImplicitScalarTag(text).value;
    // JSON has no infinity, so kubectl refuses it.
    return isSame && (typeof value !== 'number' || Number.isFinite(value)) ? NOT_RESOLVED : new Difference(value, text);
  },
});

/**
 * Go's parser drops all underscores from a number, and takes `010` as octal. Unlike YAML 1.1, it has no base 60, and takes
 * `0o10`, `0X10`, `0b-1` and `1e3`. An integer beyond 64 bits is a float if its digits allow that, and otherwise a text.
 */
function scalarOfKubectl(text: string): unknown {
  const flag = boolYaml11Tag.resolve(text, false, '');
  if (flag !== NOT_RESOLVED) return flag;
  const digits = text.replaceAll(text.startsWith('.') ? /(?<=\d)_(?=\d)/g : /_/g, '');
  const signFirst = digits.replace(/^0b([-+])/, '$10b').toLowerCase();
  const integer = intCoreTag.resolve(signFirst.replace(/^([-+]?)0(?=\d)/, '$10o'), true, '');
  if (integer !== NOT_RESOLVED && integer < 2 ** 64 && integer >= -(2 ** 63)) return integer;
  const float = floatCoreTag.resolve(/\d/.test(digits) ? digits : text, false, '');
  return float === NOT_RESOLVED ? text : float;
}

const mergingInOrder = defineMappingTag<Record<string, unknown>>(mapTag.tagName, {
  ...mapTag,
  // A repeated key replaces the earlier one.
  has: () => false,
  addPair(mapping, key, value) {
    if (key !== mergeKey) return mapTag.addPair(mapping, plainValue(key), value === mergeKey ? '<<' : value);
    // Of several mappings, the first one wins.
    const sources = Array.isArray(value) ? listOf(value).toReversed() : [value];
    for (const [name, merged] of new Map(sources.filter(isMapping).flatMap((source) => Object.entries(source)))) {
      const overwrites = Object.hasOwn(mapping, name) && !sameValue(mapping[name], merged);
      mapTag.addPair(mapping, name, overwrites ? new Difference(merged, null) : merged);
    }
    return '';
  },
});

const schema = new Schema([differingScalar, ...CORE_SCHEMA.tags]).withTags(mergingInOrder);
