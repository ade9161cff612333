// Which Services may be announced in a registry, and under which names.

import { z } from 'zod';
import { list, requiredText } from '#proxy/common/primitives/schema/fields.ts';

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

export const announcerIdSetting = requiredText(
  'Marks the entries that this object writes. It withdraws all others with the same mark. Default: its uid and its name.',
  253,
);
