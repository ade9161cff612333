// The fields of units and filters that a proxy knows. A release records them, and released-fields.test.ts checks that later
// versions send its proxies no other field unless an object asks for it.

import { protocolVersion } from '#proxy/common/contract/messages.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import { walkFields } from '#proxy/common/primitives/schema/shape.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';

export const releasedFieldsFile = 'hack/release/released-fields.json';

export interface KnownFields {
  /** The minor version of the push protocol. */
  readonly minor: number;
  /** The names of fields, separated by spaces, for each mapping such as `Proxy.pools[]` or `listener.limits`. */
  readonly mappings: Readonly<Record<string, string>>;
}

export function knownFields(): KnownFields {
  const fields = [...filterSchemas.values()].flatMap((schema) => [
    ...walkFields((schema.expandsTo ?? schema).spec, schema.kind),
  ]);
  for (const [kind, { content }] of Object.entries(unitKinds)) fields.push(...walkFields(content, kind));
  const byMapping = Map.groupBy(fields, ({ path, name }) => path.slice(0, -name.length - 1));
  const mappings = [...byMapping].map(([path, all]) => [path, all.map(({ name }) => name).join(' ')] as const);
  return { minor: protocolVersion.minor, mappings: Object.fromEntries(mappings) };
}
