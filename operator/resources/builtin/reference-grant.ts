// ReferenceGrant of the Gateway API: a namespace allows objects in another namespace to refer to some of its own. If the
// cluster lacks the kind, all references between namespaces are refused.

import { z } from 'zod';
import { mappingsIn } from '#proxy/common/primitives/mapping.ts';
import type { ResourceKind } from '../kind.ts';
import type { RawObject } from '../object.ts';
import { type Finding, formatPath, type Reading } from '../validation/finding.ts';
import { readFields } from '../validation/read-fields.ts';

const referenceGrantSchema = z.object({
  from: z
    .array(
      z.object({
        group: z.string().max(253).default(''),
        kind: z.string().max(63),
        namespace: z.string().max(63),
      }),
    )
    .max(64)
    .default([]),
  to: z
    .array(
      z.object({
        group: z.string().max(253).default(''),
        kind: z.string().max(63),
        /** Absent or `` means any name. */
        name: z.string().max(253).nullable().optional(),
      }),
    )
    .max(64)
    .default([]),
});

export type ReferenceGrantSpec = z.infer<typeof referenceGrantSchema>;

export const referenceGrantKind = {
  kind: 'ReferenceGrant',
  group: 'gateway.networking.k8s.io',
  version: 'v1beta1',
  otherVersions: ['v1'],
  plural: 'referencegrants',
  singular: 'referencegrant',
  shortNames: [],
  body: 'spec',
  optional: 'references to other namespaces are refused',
  description: 'Allows objects in other namespaces to refer to Services, Secrets and other objects in this one.',
  schema: referenceGrantSchema,
  read: readReferenceGrant,
  columns: [],
} as const satisfies ResourceKind;

/**
 * `namespace` in `to` is a common mistake and is tolerated. It restricts nothing, because a grant only covers its own
 * namespace.
 */
const entryFields = { from: ['group', 'kind', 'namespace'], to: ['group', 'kind', 'name', 'namespace'] };

/**
 * Every field of an entry restricts the grant, and an unknown field may be meant to do so too. Such an entry grants
 * nothing.
 */
function readReferenceGrant({ spec }: RawObject): Reading<ReferenceGrantSpec> {
  const { value, findings } = readFields(referenceGrantSchema, spec, { at: ['spec'] });
  if (value === null) return { value, findings };
  const unknown: Finding[] = [];
  const isKnown = (list: keyof typeof entryFields, index: number): boolean => {
    const field = Object.keys(mappingsIn(spec[list])[index] ?? {}).find((name) => !entryFields[list].includes(name));
    if (field === undefined) return true;
    const message = `there is no field \`${formatPath([field])}\` here, and it could be meant to restrict access, so this entry grants nothing; use only \`group\`, \`kind\` and \`${list === 'to' ? 'name' : 'namespace'}\``;
    unknown.push({ code: 'UnknownProtectingField', path: ['spec', list, index, field], message });
    return false;
  };
  const from = value.from.filter((_, index) => isKnown('from', index));
  const to = value.to.filter((_, index) => isKnown('to', index));
  return { value: { from, to }, findings: [...findings, ...unknown] };
}
