// A filter kind that is known but not implemented. Its fields are listed so that it can be documented and recognised. A
// pipeline that uses it is rejected, because it would not behave as intended without the filter.

import type { z } from 'zod';
import { defineFilterSchema, type FilterSchema } from '#proxy/common/contract/filter-schema.ts';

interface Planned<S extends z.ZodObject> {
  readonly kind: string;
  readonly description: string;
  readonly results: readonly string[];
  readonly spec: S;
}

export function plannedFilter<S extends z.ZodObject>(planned: Planned<S>): FilterSchema<S> {
  return defineFilterSchema({ ...planned, status: 'planned', untrusted: 'yes', since: '' });
}
