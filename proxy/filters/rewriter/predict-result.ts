// Predicts what a Rewriter does with a request, for `easegress explain`. It runs the real conditions and actions. A step
// whose conditions depend on something unknown, such as chance or a client certificate, is skipped and reported.

import { variablesIn } from '#proxy/toolkit/variables/text.ts';
import type { Variables } from '#proxy/toolkit/variables/variables.ts';
import { compileAction } from './actions.ts';
import { compileCondition } from './conditions.ts';
import { Run } from './run.ts';
import type { Action, Condition, Step } from './schema.ts';

export interface StepResult {
  /** The index of the step that ends the filter. Absent if the filter runs to its end. */
  readonly step?: number;
  readonly result: string;
  /** For an alternative: the path and query with which the request would leave the filter. */
  readonly target?: string;
}

export interface PredictedResult extends StepResult {
  /** The earlier steps that may end the filter instead. */
  readonly alternatives: readonly StepResult[];
  /** False if the response of the step has a `Location` that depends on something unknown. */
  readonly knowsLocation?: boolean;
}

// These expressions group nginx's variables by what their values depend on.
const ofOneConnection =
  /^(?:remote_port|server_(?:addr|protocol)|request(?:_id|_time)?|req_id|http_x_request_id|msec|time_.+|date_in_.+|easegress_trace_id|connection_upgrade|http_connection)$/;
const ofClient = /^(?:(?:binary_|realip_)?remote_addr|the_real_ip|scheme|https|easegress_(?:route|listener))$/;
const ofResponse = /^(?:status|upstream_.+|sent_http_.+|easegress_own_response)$/;
const ofUrl = /^(?:.*uri|.*args|query_string|arg_.+|host|server_name|request_method|easegress_.+)$/;

/** Which parts of a request are still known after the filters so far. */
export class Knowledge {
  /** The method, the host, the path and the query. */
  knowsUrl = true;
  /** Also covers the variables that filters other than Rewriters may set. */
  knowsHeaders = true;
  knowsResponse = true;
  /** The groups of the last regular expression that has matched, such as `$1`. */
  knowsGroups = true;
  /** Whether a variable that a step may have changed has a known value, by its name in lower case. */
  readonly changed = new Map<string, boolean>();
  private readonly hasTls: boolean;

  constructor(hasTls: boolean) {
    this.hasTls = hasTls;
  }

  /** Whether all variables in the text have known values. */
  knows(text: string): boolean {
    if (!this.knowsGroups && /\$\{?\d/.test(text)) return false;
    return variablesIn(text).every((name) => this.changed.get(name) ?? this.knowsVariable(name));
  }

  private knowsVariable(name: string): boolean {
    if (name.startsWith('ssl_')) return !this.hasTls;
    if (ofOneConnection.test(name)) return false;
    if (ofResponse.test(name)) return this.knowsResponse;
    return ofClient.test(name) || (ofUrl.test(name) ? this.knowsUrl : this.knowsHeaders);
  }
}

/** Changes the request and its context as the filter would. Throws what the filter would throw. */
export function predictResult(steps: readonly Step[], variables: Variables, knowledge: Knowledge): PredictedResult {
  const run = new Run(variables, Math);
  const alternatives: StepResult[] = [];
  const end = (ending: Omit<PredictedResult, 'alternatives'>): PredictedResult => {
    run.finish();
    return { ...ending, alternatives };
  };
  for (const [step, { when = [], do: actions, onResponse, reroute }] of steps.entries()) {
    const applies = onResponse === true ? 'no' : judge(when, run, knowledge);
    if (applies === 'no') continue;
    let result: string | undefined;
    let knowsLocation = true;
    for (const action of actions) {
      knowsLocation = knowledge.knows(action.respond?.location ?? '');
      result = applies === 'yes' ? perform(action, run, knowledge) : skip(action, knowledge);
      if (result !== undefined) break;
    }
    result ??= reroute === true ? 'rerouted' : undefined;
    if (result === undefined) continue;
    if (applies === 'yes') return end({ step, result, knowsLocation });
    alternatives.push({ step, result, target: variables.request.target });
  }
  return end({ result: '' });
}

function judge(conditions: readonly Condition[], run: Run, knowledge: Knowledge): 'yes' | 'no' | 'maybe' {
  let isCertain = true;
  for (const condition of conditions) {
    const { value = '', equals = '', matches = '', chance } = condition;
    const isKnown = (chance ?? 0) % 1 === 0 && knowledge.knows(`${value} ${equals}`);
    if (isKnown && !compileCondition(condition)(run)) return 'no';
    isCertain &&= isKnown;
    if (/\((?!\?[:i])/.test(matches)) knowledge.knowsGroups = isCertain;
    if (isCertain) continue;
    for (const [, name = ''] of matches.matchAll(/\(\?P?<(\w+)>/g)) knowledge.changed.set(name.toLowerCase(), false);
  }
  return isCertain ? 'yes' : 'maybe';
}

/** Returns the filter's result if the action ends the filter. */
function perform(action: Action, run: Run, knowledge: Knowledge): string | undefined {
  const { set, path, query, target, requestHeader } = action;
  if (!knowledge.knows(set?.value ?? path ?? query ?? target ?? requestHeader?.value ?? ''))
    return skip(action, knowledge);
  if (set !== undefined && set.name.toLowerCase() !== 'args') knowledge.changed.set(set.name.toLowerCase(), true);
  return compileAction(action)(run) ?? undefined;
}

/** Forgets what the action would change. Returns the result with which the action would end the filter. */
function skip(action: Action, knowledge: Knowledge): string | undefined {
  const { set, path, query, target, method, requestHeader, respond, result } = action;
  const variable = (set?.name ?? (requestHeader && `http_${requestHeader.name.replaceAll('-', '_')}`))?.toLowerCase();
  if (variable === 'args' || (path ?? query ?? target ?? method) !== undefined) knowledge.knowsUrl = false;
  else if (variable?.includes('*') === true) knowledge.knowsHeaders = false;
  else if (variable !== undefined) knowledge.changed.set(variable, false);
  return respond === undefined ? result : 'responded';
}
