// A field of an Envoy Gateway object that records what became of it. Reading a value counts it as carried over, so a field
// that no converter knows, or that has an unexpected type, stays unread and is reported.

import { isDeepStrictEqual } from 'node:util';
import { type FieldPath, formatPath } from '#operator/resources/validation/finding.ts';
import { isMapping, listOf, mappingOf, memberOf } from '#proxy/common/primitives/mapping.ts';

export interface Outcome {
  /**
   * `carried`: the field is converted. `skipped`: the field is lost, but that admits no additional request. `refused`: the
   * field is lost, and that may admit requests which Envoy would have refused. `harmless`: the field is lost, and
   * no client or backend can notice. `tuning`: the field is lost, and only concerned Envoy's speed and memory.
   */
  readonly state: 'carried' | 'skipped' | 'refused' | 'harmless' | 'tuning';
  readonly reason: string;
}

const unread: Outcome = { state: 'refused', reason: 'it has no counterpart' };

export class Field {
  readonly value: unknown;
  private readonly keys: FieldPath;
  /** The outcome of each field, by its path. All fields of an object share this map. */
  private readonly outcomes: Map<string, Outcome>;

  constructor(value: unknown, keys: FieldPath = ['spec'], outcomes = new Map<string, Outcome>()) {
    this.value = value ?? undefined;
    this.keys = keys;
    this.outcomes = outcomes;
  }

  get path(): string {
    return formatPath(this.keys);
  }

  get isSet(): boolean {
    return this.value !== undefined;
  }

  get outcome(): Outcome {
    return this.outcomes.get(this.path) ?? unread;
  }

  /** `path` has dots between the names of nested fields. */
  at(path: string): Field {
    return path.split('.').reduce<Field>((field, key) => field.child(key), this);
  }

  items(): Field[] {
    this.accept([]);
    return listOf(this.value).map((_, index) => this.child(index));
  }

  /** The first item of a list. Further items stay unread. */
  first(): Field {
    return this.child(0);
  }

  members(): Field[] {
    return Object.keys(mappingOf(this.value)).map((key) => this.child(key));
  }

  text(): string | undefined {
    return typeof this.value === 'string' ? this.carry(this.value) : undefined;
  }

  number(): number | undefined {
    return typeof this.value === 'number' ? this.carry(this.value) : undefined;
  }

  flag(): boolean {
    return typeof this.value === 'boolean' && this.carry(this.value);
  }

  /** A list of texts or numbers. */
  list(): string[] | undefined {
    const { value } = this;
    return Array.isArray(value) && value.every(isScalar) ? this.carry(value.map(String)) : undefined;
  }

  /** Returns whether the field has one of these values, and marks it as carried over if so. Any other value stays unread. */
  accept(...values: readonly unknown[]): boolean {
    return values.some((value) => isDeepStrictEqual(value, this.value)) && this.carry(true);
  }

  /** Translates one of several words. `usual` is the word that applies if the field is absent. */
  choice<T>(translations: Readonly<Record<string, T>>, usual = ''): T | undefined {
    const word = this.value ?? usual;
    return typeof word === 'string' && Object.hasOwn(translations, word) ? this.carry(translations[word]) : undefined;
  }

  skip(reason: string): void {
    for (const leaf of this.leaves()) this.outcomes.set(leaf.path, { state: 'skipped', reason });
  }

  /** Leaves the field out without a warning. */
  ignore(state: 'harmless' | 'tuning' = 'harmless'): void {
    for (const leaf of this.leaves()) this.outcomes.set(leaf.path, { state, reason: '' });
  }

  refuse(reason: string): void {
    for (const leaf of this.leaves()) this.outcomes.set(leaf.path, { state: 'refused', reason });
  }

  /** The innermost fields, which the report counts and names: scalars, lists of scalars, and empty mappings. */
  leaves(): Field[] {
    const { value } = this;
    if (isMapping(value) && Object.keys(value).length > 0) return this.members().flatMap((field) => field.leaves());
    if (Array.isArray(value) && !value.every(isScalar)) return this.items().flatMap((field) => field.leaves());
    return this.isSet ? [this] : [];
  }

  private child(key: string | number): Field {
    return new Field(memberOf(this.value, key), [...this.keys, key], this.outcomes);
  }

  private carry<T>(result: T): T {
    if (!this.outcomes.has(this.path)) this.outcomes.set(this.path, { state: 'carried', reason: '' });
    return result;
  }
}

function isScalar(value: unknown): boolean {
  return typeof value === 'string' || typeof value === 'number';
}
