// OPAFilter: evaluates a policy for each request. If the policy fails in any way, the request is rejected.

import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith, reject, rejection } from '#proxy/pipeline/answers.ts';
import { maxBuiltBytes } from '#proxy/pipeline/assembly/built-memory.ts';
import { defineFilter, type RequestContext } from '#proxy/pipeline/filter.ts';
import { withRequestBody } from '#proxy/pipeline/later.ts';
import { withMemory } from '#proxy/toolkit/template/limits.ts';
import { inputReader } from './input.ts';
import { loadPolicy, reasonOf } from './policy.ts';
import { opaFilterSchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof opaFilterSchema>;

const empty = Buffer.alloc(0);

export const opaFilter = defineFilter({
  schema: opaFilterSchema,
  async create(spec, scope) {
    const policy = await loadPolicy(scope.bytes(spec.policy));
    const readInput = inputReader(spec.includedHeaders);
    const trouble = scope.trouble('policy', 'policy evaluation failed; the request is refused');
    const { defaultStatus: status } = spec;
    const denied = rejection(scope, status, 'the policy does not allow the request');
    const nothing = rejection(scope, status, 'there is no request to check in this namespace');

    function fail(ctx: RequestContext, reason: string): Result {
      answerWith(ctx, status, reason, HeaderList.of(['x-eg-opa-error', 'true']));
      ctx.fail(rejection(scope, status, reason));
      return 'opaDenied';
    }

    function checkPolicy(ctx: RequestContext, body: Buffer): Result {
      const { request } = ctx;
      if (request === null) {
        reject(ctx, nothing);
        return 'opaDenied';
      }
      let allowed: unknown;
      try {
        const input = readInput(request, ctx);
        allowed = withMemory(maxBuiltBytes(new Map([[request, body]])), () => policy(input, body));
      } catch (error) {
        trouble(new Error(reasonOf(error), { cause: error }));
        return fail(ctx, 'the policy failed');
      }
      if (allowed === true) return '';
      if (allowed !== false) {
        return fail(
          ctx,
          allowed === undefined ? 'the policy does not define allow' : 'allow is neither true nor false',
        );
      }
      reject(ctx, denied);
      return 'opaDenied';
    }

    return {
      handle(ctx) {
        if (!spec.readBody || ctx.request === null) return checkPolicy(ctx, empty);
        return withRequestBody(ctx, (error, data) => {
          if (error === null) return checkPolicy(ctx, data);
          reject(ctx, rejection(scope, error.status, error.detail));
          return 'opaDenied';
        });
      },
    };
  },
});
