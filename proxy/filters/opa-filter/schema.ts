import { z } from 'zod';
import { each, harmless, noDirection, weakerIfUnset } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { flag, requiredText, statusCode, text } from '#proxy/common/primitives/schema/fields.ts';
import { sourced } from '#proxy/common/primitives/schema/sourced-text.ts';
import { plainName } from '#proxy/common/primitives/schema/syntax.ts';

const spec = z.strictObject({
  defaultStatus: statusCode('Status code of a refusal.', 200).default(403),
  includedHeaders: text('Request headers that the policy can see, separated by commas.', 4096)
    .default('')
    .meta({ restricts: true })
    .meta(plainName),
  readBody: flag('Lets the policy see the request body, of up to 4 MiB.').default(false).meta({ restricts: true }),
  policy: sourced(
    requiredText(
      'Rego policy of package `http` with a rule `allow`. `valueFrom` may also refer to a bundle from `opa build -t wasm -e http/allow`.',
      262_144,
    ),
    { secrets: true },
  ).meta({ restricts: true }),
});

export const opaFilterSchema = defineFilterSchema({
  kind: 'OPAFilter',
  description: 'Refuses requests that a Rego policy does not allow.',
  spec,
  results: ['opaDenied'],
  role: 'guard',
  guesses: { opa: '', rego: '' },
  access: { ...harmless('defaultStatus'), ...each(weakerIfUnset, 'includedHeaders', 'readBody'), policy: noDirection },
  status: 'stable',
  identifies: true,
  untrusted: 'yes',
  regoField: 'policy',
});
