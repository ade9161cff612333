// Rewriter: runs steps from first to last. There are no loops, so the work for a request is bounded by the spec.

import { isIdentityName } from '#proxy/common/primitives/text/credential-names.ts';
import {
  defineFilter,
  type FilterInstance,
  type FilterScope,
  type PipelineResponse,
  type RequestContext,
} from '#proxy/pipeline/filter.ts';
import { TextTable } from '#proxy/common/primitives/text/shared-texts.ts';
import { beginEffort } from '#proxy/common/primitives/text/regexp.ts';
import { copyRemovers } from '#proxy/toolkit/variables/checked.ts';
import { variablesOf } from '#proxy/toolkit/variables/variables.ts';
import { compileAction, compileResponseEdit, type Effect, reroute } from './actions.ts';
import { compileCondition, type Test } from './conditions.ts';
import { type CorsSettings, watchCorsResponse } from '#proxy/toolkit/fields/cors-refusal.ts';
import { corsSettingsOf } from './cors.ts';
import { Run } from './run.ts';
import { type Condition, fromServer, rewriterSchema, type Step } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof rewriterSchema>;

export const rewriter = defineFilter({
  schema: rewriterSchema,
  create: ({ steps }, scope) => new Rewriter(steps, scope),
});

interface CompiledStep {
  readonly tests: readonly Test[];
  readonly effects: readonly Effect[];
}

class Rewriter implements FilterInstance<Result> {
  readonly reroutes: boolean;
  readonly preflights: 'selects' | undefined;
  private readonly steps: readonly CompiledStep[];
  private readonly scope: FilterScope;
  private readonly corsSettings: CorsSettings | null;

  constructor(steps: readonly Step[], scope: FilterScope) {
    this.reroutes = steps.some((step) => step.reroute === true);
    this.preflights = steps.every(selectsByRoute) ? 'selects' : undefined;
    this.steps = steps.map(compileStep);
    this.scope = scope;
    this.corsSettings = corsSettingsOf(steps, scope.id);
  }

  handle(ctx: RequestContext): Result {
    const { request } = ctx;
    if (request === null) return '';
    if (this.corsSettings !== null) watchCorsResponse(ctx, request, this.corsSettings);
    const run = new Run(variablesOf(ctx, request), this.scope);
    beginEffort();
    const result = this.walk(run);
    run.finish();
    return result;
  }

  private walk(run: Run): Result {
    for (const { tests, effects } of this.steps) {
      if (!allHold(tests, run)) continue;
      for (const effect of effects) {
        const result = effect(run);
        if (result !== undefined) return result;
      }
    }
    return '';
  }
}

/** Whether the step only decides which later filters apply to a route. A CORS preflight must take the same way. */
function selectsByRoute({ when = [], do: actions }: Step): boolean {
  const isOfRoute = ({ value }: Condition): boolean => value === '$easegress_route' || value === '$easegress_listener';
  return when.every(isOfRoute) && actions.every(({ result }) => result !== undefined);
}

function allHold(tests: readonly Test[], run: Run): boolean {
  for (const test of tests) if (!test(run)) return false;
  return true;
}

/** Compiled steps have no state, and thousands of routes share the same few steps. */
const recent = new TextTable<CompiledStep>(512);

function compileStep(step: Step): CompiledStep {
  return recent.getOrInsert(JSON.stringify(step), () => {
    const tests = (step.when ?? []).map((condition) => compileStepCondition(condition, step));
    const effects = (): Effect[] => [...step.do.map(compileAction), ...(step.reroute === true ? [reroute] : [])];
    return step.onResponse === true ? postponed(tests, step) : { tests, effects: effects() };
  });
}

/**
 * Compiles a condition. If it controls access, it also removes duplicates of the headers, cookies and parameters that
 * it reads, so that the server cannot act on a value that was not checked.
 */
function compileStepCondition(condition: Condition, step: Step): Test {
  const test = compileCondition(condition);
  const { value = '', equals = '' } = condition;
  const isCheck = isIdentityName(value) || step.do.some(({ respond }) => (respond?.status ?? 0) >= 400);
  const removers = isCheck ? copyRemovers([value, equals]) : [];
  if (removers.length === 0) return test;
  return (run) => {
    for (const remove of removers) remove(run.variables.request);
    return test(run);
  };
}

function postponed(tests: readonly Test[], step: Step): CompiledStep {
  const edits = step.do.flatMap((action) => compileResponseEdit(action) ?? []);
  const isForServer = step.when?.some(({ value, not }) => value === fromServer.value && not === true) === true;
  const effect: Effect = (run) =>
    run.editResponse((response, variables) => {
      if (!allHold(tests, run)) return;
      const own = isForServer ? takeStickyCookie(response) : undefined;
      for (const edit of edits) edit(response, variables);
      if (own !== undefined) response.headers.append('Set-Cookie', own);
    });
  return { tests: [], effects: [effect] };
}

/** Removes and returns the cookie that the pool has added to the server's response. */
function takeStickyCookie({ headers, upstream }: PipelineResponse): string | undefined {
  const cookies = headers.getAll('set-cookie');
  const own = cookies.findLast((line) => upstream?.ownsCookie?.(line.split(';', 1)[0] ?? '') === true);
  if (own === undefined) return undefined;
  headers.delete('set-cookie');
  for (const line of cookies) if (line !== own) headers.append('Set-Cookie', line);
  return own;
}
