// Changes to a header list, applied in the order del, set, add.

import { z } from 'zod';
import { list } from '#proxy/common/primitives/schema/fields.ts';
import { headerMap, headerName } from './header-schema.ts';

export const headerEditSchema = z
  .strictObject({
    del: list(headerName('Header name, case-insensitive.'), 64, 'Headers to remove.').default([]),
    set: headerMap('Headers to set. Existing headers of the same name are replaced.').default({}),
    add: headerMap('Headers to add. Existing headers of the same name are kept.').default({}),
  })
  .meta({ description: 'Header changes, applied in the order `del`, `set`, `add`.' });

export type HeaderEditSpec = z.infer<typeof headerEditSchema>;
