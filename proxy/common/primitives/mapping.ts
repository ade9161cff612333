// Reads parsed YAML or JSON whose form is not known yet.

export type Mapping = Readonly<Record<string, unknown>>;

export function isMapping(value: unknown): value is Mapping {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Any other value reads as an empty mapping. */
export function mappingOf(value: unknown): Mapping {
  return isMapping(value) ? value : {};
}

/** Returns the value if it is a string, and otherwise an empty string. */
export function textOf(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Returns the value if it is an array, and otherwise an empty array. */
export function listOf(value: unknown): readonly unknown[] {
  return Array.isArray(value) ? value : [];
}

/** Items that are not mappings read as empty ones, so that indexes stay the same. */
export function mappingsIn(value: unknown): readonly Mapping[] {
  return listOf(value).map(mappingOf);
}

/** An own member of a mapping or list, so that a key such as `constructor` finds nothing. */
export function memberOf(holder: unknown, key: string | number): unknown {
  return typeof holder === 'object' && holder !== null && Object.hasOwn(holder, key)
    ? Reflect.get(holder, key)
    : undefined;
}

/** Like memberOf(), for a record whose values have a known type. Use it wherever users or clients choose the key. */
export function ownValue<T>(record: Readonly<Record<string, T>> | undefined, key: string): T | undefined {
  return record !== undefined && Object.hasOwn(record, key) ? record[key] : undefined;
}

/** A copy with only the named members. */
export function pick(value: unknown, ...names: readonly string[]): Mapping {
  return Object.fromEntries(Object.entries(mappingOf(value)).filter(([name]) => names.includes(name)));
}

/** Parses JSON without throwing. Undefined if the text is not JSON. */
export function tryJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

export function deepFreeze<T>(value: T): T {
  if (typeof value === 'object' && value !== null && !Object.isFrozen(value)) {
    Object.freeze(value);
    for (const member of Object.values(value)) deepFreeze(member);
  }
  return value;
}

/** Replaces a nested member. Its parents must exist. */
export function setMember(holder: object, path: readonly (string | number)[], value: unknown): void {
  const parent = path.slice(0, -1).reduce(memberOf, holder as unknown);
  Reflect.set(parent ?? {}, path.at(-1) ?? '', value);
}

/** A copy of `holder` with `value` at the path. */
export function withMember(
  holder: Mapping,
  [field = '', ...below]: readonly (string | number)[],
  value: unknown,
): Mapping {
  return { ...holder, [field]: below.length === 0 ? value : withMember(mappingOf(holder[field]), below, value) };
}
