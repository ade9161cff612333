import type { Format } from '../providers/presets.ts';

/** The answer of /v1/models, or of /v1/models/NAME for a single name. */
export function modelList(format: Format, names: readonly string[] | string): object {
  const entryOf = (id: string): object =>
    format === 'anthropic'
      ? { type: 'model', id, display_name: id, lifecycle: 'active', created_at: '1970-01-01T00:00:00Z' }
      : { id, object: 'model', created: 0, owned_by: 'easegress' };
  if (typeof names === 'string') return entryOf(names);
  const data = names.map(entryOf);
  return format === 'anthropic'
    ? { data, has_more: false, first_id: names[0] ?? null, last_id: names.at(-1) ?? null }
    : { object: 'list', data };
}
