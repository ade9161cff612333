// Which Services may be announced in a registry, and under which names.

import { z } from 'zod';
import { list, requiredText } from '#proxy/primitives/fields.ts';

export const announceSettings = list(
  z.strictObject({
    namespace: requiredText('Namespace of the Services.', 63),
    names: list(
      requiredText('A name in the registry. A `*` at the end matches any rest.', 255),
      256,
      'Names that Services of this namespace may take.',
    ),
  }),
  256,
  'Which namespaces may announce Services in this registry, and under which names. Empty allows none.',
);
