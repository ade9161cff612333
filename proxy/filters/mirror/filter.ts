// Mirror: sends a copy of the request, as it is at this point of the flow, to a pool. The flow continues immediately.

import { defineFilter } from '#proxy/pipeline/filter.ts';
import { Mirror } from '#proxy/toolkit/pools/mirror-call.ts';
import { failuresOf } from '#proxy/toolkit/pools/pool-call.ts';
import { mirrorSchema } from './schema.ts';

export const mirror = defineFilter({
  schema: mirrorSchema,
  create({ pools: [pool], percent }, scope) {
    const takes = (): boolean => scope.random() * 100 < percent;
    const copies = new Mirror(
      { upstream: scope.upstream('pools[0]'), takes, failureCodes: failuresOf(pool?.failureCodes ?? []) },
      scope,
    );
    return {
      handle(ctx) {
        const { request } = ctx;
        const copy = ctx.sideEffects?.of(scope.id);
        if (request === null || request.method === 'CONNECT' || copy?.isDone === true) return '';
        if (copy !== undefined) copy.isDone = true;
        copies.copy(request, ctx);
        return '';
      },
    };
  },
});
