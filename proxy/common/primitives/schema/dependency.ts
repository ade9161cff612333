// Declarations for `.meta()` of a field that only has an effect together with another field of the same mapping.
// operator/resources/validation/field-warnings.ts turns them into warnings. They never make an object invalid.

import { type Mapping, textOf } from '../mapping.ts';

/**
 * Returns the warning that follows the field's name, or null if the field has its effect. `written` is the mapping around
 * the field, without defaults and not yet validated. A field that is off or has its default value gets no warning.
 */
export type Dependency = (written: Mapping, value?: unknown) => string | null;

/** The field has no effect unless `other` is set. */
export function needs(other: string): { dependency: Dependency } {
  return {
    dependency: (written) => (isOn(written[other]) ? null : `has no effect without \`${other}\`; set that field too`),
  };
}

/** The field has no effect unless `other` has one of `values`. `fallback` is the default of `other`. */
export function needsValue(other: string, values: readonly string[], fallback = ''): { dependency: Dependency } {
  return {
    dependency(written) {
      const value = textOf(written[other]) || fallback;
      if (values.includes(value)) return null;
      return `has no effect with \`${other}: ${value}\`; it needs \`${other}: ${values.join('` or `')}\``;
    },
  };
}

/** The field has no effect if one of `others` is set. */
export function overriddenBy(others: readonly string[], remedy = 'keep only one of them'): { dependency: Dependency } {
  return {
    dependency(written) {
      const winner = others.find((other) => isOn(written[other]));
      return winner === undefined ? null : `has no effect, because \`${winner}\` takes precedence; ${remedy}`;
    },
  };
}

/**
 * Whether a field counts as set. `0`, `''`, `false` and `[]` do not, because Easegress exports unset fields that way.
 * An empty mapping does, because it switches a feature on with its defaults.
 */
export function isOn(value: unknown): boolean {
  return Array.isArray(value) ? value.length > 0 : Boolean(value);
}
