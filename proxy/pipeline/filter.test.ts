import { expectTypeOf, it } from 'vitest';
import { z } from 'zod';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { defineFilter, type FilterDefinition } from './filter.ts';

const schema = defineFilterSchema({
  kind: 'Guard',
  description: '',
  spec: z.strictObject({}),
  results: ['denied'],
  status: 'stable',
  untrusted: 'yes',
});

// The type check of `npm run check` judges these lines.
it('compiles a filter only if its schema declares its results', () => {
  expectTypeOf(defineFilter({ schema, create: () => ({ handle: () => 'denied' }) })).toEqualTypeOf<
    FilterDefinition<typeof schema.spec>
  >();
  // @ts-expect-error The result is returned at once.
  defineFilter({ schema, create: () => ({ handle: () => 'other' }) });
  // @ts-expect-error The result is promised.
  defineFilter({ schema, create: () => ({ handle: () => Promise.resolve('other') }) });
  // @ts-expect-error The token would complete with any result.
  defineFilter({ schema, create: () => ({ handle: (ctx) => ctx.defer<string>() }) });
});
