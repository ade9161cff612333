// Changes to a header list, applied in the order del, set, add.

import { z } from 'zod';
import { list } from '#proxy/common/primitives/schema/fields.ts';
import { literalText } from '#proxy/common/primitives/schema/syntax.ts';
import { headerMap, headerName, sourcedHeaderMap } from './header-schema.ts';

const literal = literalText('use `template` of a RequestAdaptor or ResponseAdaptor, or a Rewriter for variables');

const editSchema = <T extends z.ZodType>(headers: (description: string) => z.ZodDefault<T>) =>
  z
    .strictObject({
      del: list(headerName('Header name, case-insensitive.'), 64, 'Headers to remove.').default([]),
      set: headers('Headers to set or replace. An empty value is sent empty.').meta(literal),
      add: headers('Headers to add. Existing headers of the same name are kept.').meta(literal),
    })
    .meta({ description: 'Header changes, applied in the order `del`, `set`, `add`.' });

export const headerEditSchema = editSchema((description) => headerMap(description).default({}));
export const sourcedHeaderEditSchema = editSchema((description) => sourcedHeaderMap(description).default({}));

export type HeaderEditSpec = z.infer<typeof headerEditSchema>;
