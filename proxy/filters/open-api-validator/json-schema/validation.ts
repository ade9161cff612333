// Applies JSON Schemas (2020-12) to the values of one request. It interprets the rules and generates no code. All work is
// charged to a budget of steps, because a few references can multiply it without limit.
//
// A value is first tested without collecting errors, which stops at the first fault. Only an invalid one is walked again.

import { anything, nothing, pointerStep, type SchemaId } from '#proxy/common/contract/api-rules.ts';
import { isMapping, type Mapping, memberOf } from '#proxy/common/primitives/mapping.ts';
import type { Regexp } from '#proxy/common/primitives/text/regexp.ts';
import { abridged } from '#proxy/common/primitives/text/wording.ts';
import type { Schema, Schemas } from './schemas.ts';
import { countFault, identityOf, lengthFault, maxFormatLength, numberFault, typeBitsOf } from './values.ts';

export const validationLimits = {
  steps: 100_000,
  stepsPerByte: 50,
  maxSteps: 5_000_000,
  nestedSchemas: 700,
  errors: 20,
} as const;

export class StepLimitExceeded extends Error {}

export interface SchemaError {
  /** A JSON Pointer into the value. */
  readonly pointer: string;
  readonly detail: string;
}

/** The names or indexes that keywords have covered. Null unless `unevaluatedProperties` or `unevaluatedItems` needs them. */
type Covered = Set<string | number> | null;

/** The last serial number given to a value in this thread. The numbers serve to detect reference cycles. */
let values = 0;

/**
 * The methods of this class throw StepLimitExceeded if the budget is used up, and EffortError if a pattern takes too
 * much work.
 */
export class Validation {
  private readonly schemas: Schemas;
  private steps: number;
  private depth = 0;
  /** Null while a value is only tested. */
  private errors: SchemaError[] | null = null;
  private pointer = '';
  /** The number of the current value, and the outermost schema that applies to it. */
  private value = 0;
  private outermost = anything;

  /** `bytes`: the size of what is validated. */
  constructor(schemas: Schemas, bytes: number) {
    this.schemas = schemas;
    this.steps = Math.min(validationLimits.maxSteps, validationLimits.steps + validationLimits.stepsPerByte * bytes);
  }

  spend(steps: number): void {
    if ((this.steps -= steps) < 0) throw new StepLimitExceeded();
  }

  accepts(id: SchemaId, value: unknown): boolean {
    const { errors } = this;
    this.errors = null;
    const isValid = this.member(id, value, null);
    this.errors = errors;
    return isValid;
  }

  /** Empty if the value is valid. */
  errorsOf(id: SchemaId, value: unknown): SchemaError[] {
    if (this.accepts(id, value)) return [];
    const errors = this.collect(() => this.member(id, value, null));
    return errors.length > 0 ? errors : [{ pointer: '', detail: 'is invalid' }];
  }

  private collect(walk: () => void): SchemaError[] {
    const [outer, errors] = [this.errors, []];
    this.errors = errors;
    walk();
    this.errors = outer;
    return errors;
  }

  /** Records a fault unless `detail` is empty. Like all checks below, it returns whether the walk goes on. */
  private report(detail: string, name?: string): boolean {
    if (detail === '') return true;
    if (this.errors === null) return false;
    return this.errors.push({ pointer: this.pointerTo(name ?? null), detail }) < validationLimits.errors;
  }

  private pointerTo(key: string | number | null): string {
    this.spend(8);
    return key === null ? this.pointer : this.pointer + pointerStep(abridged(String(key), 100));
  }

  /** Validates an item, a property or the root. `key` is its step in the JSON Pointer of errors. */
  private member(id: SchemaId, member: unknown, key: string | number | null): boolean {
    // Most values are simple. Only errors, objects and combined schemas need to know which value is the current one.
    if (typeof member !== 'object' && this.errors === null && !this.schemas.get(id).combines)
      return this.apply(id, member, null);
    const { pointer, value, outermost } = this;
    if (this.errors !== null) this.pointer = this.pointerTo(key);
    // The serial number stays a small integer, which V8 stores without allocating.
    this.value = values = (values % 2 ** 29) + 1;
    this.outermost = id;
    const goesOn = this.apply(id, member, null);
    this.pointer = pointer;
    this.value = value;
    this.outermost = outermost;
    return goesOn;
  }

  private apply(id: SchemaId, value: unknown, outer: Covered): boolean {
    this.spend(1);
    if (id === nothing) return this.report('is not allowed');
    const schema = this.schemas.get(id);
    const { rules } = schema;
    if (value === null && rules.nullable === true) return true;
    if ((schema.typeBits & typeBitsOf(value)) === 0)
      return this.errors !== null && this.report(`must be of type ${rules.type?.join(' or ')}`);
    if (schema.choices !== null && !this.isAmong(schema.choices, value)) return this.report(schema.choices.fault);
    if (typeof value !== 'object' || value === null)
      return this.report(this.simpleFault(schema, value)) && (!schema.combines || this.combined(schema, value, null));
    const rest = Array.isArray(value) ? rules.unevaluatedItems : rules.unevaluatedProperties;
    const covered: Covered = rest === undefined ? outer : new Set();
    // A value of JSON that is not a list is a mapping.
    if (!(Array.isArray(value) ? this.list(schema, value, covered) : this.object(id, value as Mapping, covered)))
      return false;
    if (schema.combines && !this.combined(schema, value, covered)) return false;
    if (rest === undefined) return true;
    for (const [key, member] of Array.isArray(value) ? value.entries() : Object.entries(value)) {
      this.spend(4);
      if (covered?.has(key) !== true && !this.member(rest, member, key)) return false;
      outer?.add(key);
    }
    return true;
  }

  private isAmong({ simple, composite }: NonNullable<Schema['choices']>, value: unknown): boolean {
    if (typeof value === 'string') this.spend(value.length >> 8);
    if (typeof value !== 'object' || value === null)
      return simple.has(typeof value === 'bigint' ? Number(value) : value);
    return composite.size > 0 && composite.has(this.identityOf(value));
  }

  private identityOf(value: unknown): string {
    const text = identityOf(value);
    this.spend(4 + text.length);
    return text;
  }

  private simpleFault({ rules, pattern }: Schema, value: unknown): string {
    if (rules.multipleOf !== undefined) this.spend(20);
    if (typeof value === 'number' || typeof value === 'bigint') return numberFault(rules, value);
    if (typeof value !== 'string') return '';
    const { format } = rules;
    if ((format ?? rules.minLength ?? rules.maxLength) !== undefined) this.spend(value.length >> 3);
    const fault = lengthFault(rules, value);
    if (fault !== '') return fault;
    if (pattern !== null && !this.matches(pattern, value)) return `must match ${rules.pattern?.[1]}`;
    if (format === undefined) return '';
    this.spend(Math.min(value.length, maxFormatLength));
    return this.schemas.formats[format](value) ? '' : `must have the format ${format}`;
  }

  private matches(pattern: Regexp, text: string): boolean {
    this.spend(10 + (text.length >> 3));
    return pattern.test(text);
  }

  private list({ rules }: Schema, list: readonly unknown[], covered: Covered): boolean {
    const { prefixItems, items, contains } = rules;
    if (!this.report(countFault(list.length, rules.minItems, rules.maxItems, 'items'))) return false;
    for (let index = 0; index < list.length; index++) {
      const id = prefixItems?.[index] ?? items;
      if (id === undefined) break;
      if (!this.member(id, list[index], index)) return false;
      covered?.add(index);
    }
    const hasCopies =
      rules.uniqueItems === true && new Set(list.map((item) => this.identityOf(item))).size < list.length;
    if (hasCopies && !this.report('must not have the same item twice')) return false;
    if (contains === undefined) return true;
    const found = [...list.keys()].filter((index) => this.accepts(contains, list[index]));
    for (const index of found) covered?.add(index);
    return this.report(
      countFault(found.length, rules.minContains ?? 1, rules.maxContains, 'items that match `contains`'),
    );
  }

  private object(id: SchemaId, object: Mapping, covered: Covered): boolean {
    const { rules, properties, patternProperties } = this.schemas.get(id);
    const { required, additionalProperties, propertyNames } = rules;
    const count = Object.keys(object).length;
    let missing = required?.length ?? 0;
    // V8 keeps large objects as hash tables, whose keys it has to sort.
    this.spend(count * (count > 100 ? 16 : 1) + missing);
    for (const name in object) {
      if (
        propertyNames !== undefined &&
        !this.accepts(propertyNames, name) &&
        !this.report('is not an allowed name', name)
      )
        return false;
      const listed = properties?.get(name);
      let isCovered = listed !== undefined;
      if (listed?.isRequired === true) missing--;
      if (listed !== undefined && !this.member(listed.id, object[name], name)) return false;
      for (const [pattern, matching] of patternProperties) {
        if (!this.matches(pattern, name)) continue;
        isCovered = true;
        if (!this.member(matching, object[name], name)) return false;
      }
      if (!isCovered && additionalProperties !== undefined && !this.member(additionalProperties, object[name], name))
        return false;
      if (isCovered || additionalProperties !== undefined) covered?.add(name);
    }
    if (required !== undefined && missing > 0)
      for (const name of required)
        if (!Object.hasOwn(object, name) && !this.isReadOnly(id, name) && !this.report('is required', name))
          return false;
    return this.report(countFault(count, rules.minProperties, rules.maxProperties, 'properties'));
  }

  /** A `readOnly` property is only required in responses. Any part of an `allOf` can mark it. */
  private isReadOnly(id: SchemaId, name: string): boolean {
    return [...this.related(id, true), ...this.related(this.outermost, true)].some(({ properties }) => {
      const property = properties?.get(name)?.id;
      return property !== undefined && this.related(property, true).some(({ rules }) => rules.readOnly === true);
    });
  }

  related(id: SchemaId, always = false): Schema[] {
    const related = this.schemas.related(id, always);
    this.spend(4 + related.length ** 2);
    return related;
  }

  /** Inheritance is often written as a loop: a type lists its subtypes, and each includes the type. It is followed once. */
  private combined(schema: Schema, value: unknown, covered: Covered): boolean {
    const { activeAt } = schema;
    if (activeAt === this.value) return true;
    if (++this.depth > validationLimits.nestedSchemas) throw new StepLimitExceeded();
    schema.activeAt = this.value;
    try {
      return this.applyOthers(schema, value, covered);
    } finally {
      schema.activeAt = activeAt;
      this.depth--;
    }
  }

  private applyOthers({ rules, discriminator }: Schema, value: unknown, covered: Covered): boolean {
    const { allOf, anyOf, oneOf, not, dependentSchemas } = rules;
    if (allOf !== undefined) for (const id of allOf) if (!this.apply(id, value, covered)) return false;
    // A discriminator replaces `oneOf`, or `anyOf` if there is no `oneOf`, by the alternative that the value names.
    const named = discriminator?.mapping.get(memberOf(value, discriminator.property));
    if (named !== undefined && !this.apply(named, value, covered)) return false;
    if (
      anyOf !== undefined &&
      (named === undefined || oneOf !== undefined) &&
      !this.alternatives(anyOf, value, covered, false)
    )
      return false;
    if (oneOf !== undefined && named === undefined && !this.alternatives(oneOf, value, covered, true)) return false;
    if (not !== undefined && this.test(not, value, null) && !this.report('has a form that is excluded')) return false;
    if (dependentSchemas !== undefined && isMapping(value))
      for (const [name, id] of dependentSchemas)
        if (!this.apply(Object.hasOwn(value, name) ? id : anything, value, covered)) return false;
    return (
      rules.if === undefined ||
      this.apply((this.test(rules.if, value, covered) ? rules.then : rules.else) ?? anything, value, covered)
    );
  }

  /** Applies a schema without reporting errors. Members only count as evaluated if it passes. */
  private test(id: SchemaId, value: unknown, covered: Covered): boolean {
    const { errors } = this;
    const own: Covered = covered === null ? null : new Set();
    this.errors = null;
    const isValid = this.apply(id, value, own);
    this.errors = errors;
    this.spend(own?.size ?? 0);
    if (isValid && own !== null) for (const key of own) covered?.add(key);
    return isValid;
  }

  private alternatives(ids: readonly SchemaId[], value: unknown, covered: Covered, onlyOne: boolean): boolean {
    let matches = 0;
    for (const id of ids) {
      if (!this.test(id, value, covered)) continue;
      if (!onlyOne && covered === null) return true;
      if (++matches > 1 && onlyOne) return this.report('matches several alternatives of `oneOf`');
    }
    if (matches > 0 || this.errors === null) return matches > 0;
    // The client probably meant the alternative with the fewest errors, among those that have the right type.
    const all = ids.map((id) => this.collect(() => this.apply(id, value, null)));
    const [nearest] = all
      .filter(([first]) => first !== undefined && first.pointer !== this.pointer)
      .toSorted((a, b) => a.length - b.length);
    if (nearest !== undefined) return this.errors.push(...nearest) < validationLimits.errors;
    return this.report(
      abridged([...new Set(all.map(([first]) => first?.detail))].join(', or '), 400) || 'is not allowed',
    );
  }
}
