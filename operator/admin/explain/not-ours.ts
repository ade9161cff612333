// Explains which objects are left to another gateway, and why, so that a misspelt class is easy to spot. Compile has no
// findings for them, since they may be correct.

import { classNameOf, hasClass, defaultClassName, exposureCaveat } from '#operator/resources/class-name.ts';
import type { ReadOptions } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';

/** Text to follow the object's name; null if the object is ours, or belongs to no gateway and has a finding. */
export type WhyNotOurs = (object: RawObject) => string | null;

export function whyNotOurs(objects: readonly RawObject[], options: ReadOptions): WhyNotOurs {
  const { kinds, className: served = defaultClassName } = options;
  const byHook = new Map<unknown, WhyNotOurs>();
  return (object) => {
    const kind = kinds.get(object.kind);
    const hook = kind?.explain?.whyNotOurs;
    if (hook !== undefined) return byHook.getOrInsertComputed(hook, () => hook(objects, options))(object);
    const className = hasClass(kind) ? classNameOf(object.spec) : served;
    if (className === served) return null;
    return `\`className\` is ${quotedClass(className)}; set \`className: ${served}\` to have it served here${exposureCaveat(className)}`;
  };
}

export function quotedClass(value: unknown): string {
  return JSON.stringify(value ?? '').slice(0, 80);
}
