// Predicts what a Rewriter does to the path and query, for `easegress explain`. It runs the real conditions and actions,
// but only those that depend on nothing except the current target and the route.

import { isBuiltIn, variablesIn } from '#proxy/toolkit/variables/text.ts';
import type { Variables } from '#proxy/toolkit/variables/variables.ts';
import { compileAction } from './actions.ts';
import { compileCondition } from './conditions.ts';
import { Run } from './run.ts';
import type { Action, Condition, Step } from './schema.ts';

const predictable = /^(?:(?:document_)?uri|(?:is_)?args|query_string|arg_.+|easegress_(?:route|listener))$/;

/** Each result that the filter may return, with the target at that moment. Null if the target cannot be predicted. */
export function predictTargets(
  steps: readonly Step[],
  variables: Variables,
): [result: string, target: string][] | null {
  const run = new PartialRun(variables, Math);
  const ends: [string, string][] = [];
  for (const { when = [], do: actions, onResponse, reroute } of steps) {
    const applies = onResponse === true ? 'no' : run.judge(when);
    if (applies === 'no') continue;
    let result: string | undefined;
    for (const action of actions) {
      if (!run.perform(action, applies === 'yes')) return null;
      result = action.respond === undefined && !variables.ctx.response ? action.result : 'responded';
      if (result !== undefined) break;
    }
    if (result === undefined && reroute === true) return null;
    if (result === undefined) continue;
    ends.push([result, variables.request.target]);
    if (applies === 'yes') return ends;
  }
  return [...ends, ['', variables.request.target]];
}

/** A run in which only some variables have known values. */
class PartialRun extends Run {
  private readonly known = new Set<string>();
  private knowsGroups = false;

  judge(conditions: readonly Condition[]): 'yes' | 'no' | 'maybe' {
    let isCertain = true;
    for (const condition of conditions) {
      const { value = '', equals = '', matches = '', chance } = condition;
      const isKnown = chance === undefined && this.knows(`${value} ${equals}`);
      if (isKnown && !compileCondition(condition)(this)) return 'no';
      isCertain &&= isKnown;
      if (/\((?!\?[:i])/.test(matches)) this.knowsGroups = isCertain;
    }
    return isCertain ? 'yes' : 'maybe';
  }

  /** Returns false if the action makes the target unpredictable. */
  perform(action: Action, isCertain: boolean): boolean {
    const { set, path, query, target } = action;
    const text = set?.value ?? path ?? query ?? target;
    if (text === undefined) return true;
    const isKnown = isCertain && this.knows(text);
    if (isKnown) compileAction(action)(this);
    const name = set?.name.toLowerCase();
    if (name === undefined || name === 'args') return isKnown;
    if (isKnown && !isBuiltIn(name)) this.known.add(name);
    else this.known.delete(name);
    return true;
  }

  private knows(text: string): boolean {
    if (!this.knowsGroups && /\$\{?\d/.test(text)) return false;
    return variablesIn(text).every((name) => predictable.test(name) || this.known.has(name));
  }
}
