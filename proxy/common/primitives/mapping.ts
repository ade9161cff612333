// Mappings in parsed YAML or JSON whose form is not known yet.

export type Mapping = Readonly<Record<string, unknown>>;

export function isMapping(value: unknown): value is Mapping {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** Any other value reads as an empty mapping. */
export function mappingOf(value: unknown): Mapping {
  return isMapping(value) ? value : {};
}
