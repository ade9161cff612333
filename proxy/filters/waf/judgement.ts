// Combines the engine's verdict with the reasons why a request could not be fully inspected, and formats the hits for
// logs.

import { unescape } from 'node:querystring';
import type { ReportedHit } from '#proxy/common/contract/reports/firewall.ts';
import { pathPattern } from '#proxy/common/primitives/paths/path-pattern.ts';
import type { Hit, Verdict } from './engine/messages.ts';
import { generalise } from './rules/exclusions.ts';

export type Judgement = Pick<Verdict, 'refusal' | 'hits' | 'score'>;

/** Why a request could not be inspected whole. */
const gaps = {
  large: [413, 'REQUEST_BODY_LENGTH', 'the body exceeds `maxBodySize`'],
  encoded: [415, 'REQUEST_HEADERS', 'the body is compressed, or is gRPC'],
  malformed: [400, 'REQBODY_ERROR', 'the body is malformed'],
  tooManyValues: [400, 'ARGUMENTS_LIMIT_REACHED', 'the request has more values than `SecArgumentsLimit`'],
} as const;

export type InspectionGap = keyof typeof gaps;

/** Rules can exempt a request with `ctl:ruleEngine=Off`, and its body with `ctl:requestBodyAccess=Off`. */
export function findGap(verdict: Verdict, bodyGap: InspectionGap | null): InspectionGap | null {
  if (verdict.engineOff) return null;
  if (verdict.readsBody && bodyGap !== null) return bodyGap;
  if (verdict.tooManyValues) return 'tooManyValues';
  return verdict.malformed ? 'malformed' : null;
}

export function describeGap(gap: InspectionGap): string {
  return gaps[gap][2];
}

export function refuseGap(gap: InspectionGap): Judgement {
  const [status, variable, message] = gaps[gap];
  return refusalWithoutRule(status, variable, message);
}

export function refusalWithoutRule(status: number, variable: string, message: string): Judgement {
  return {
    refusal: { rule: 0, action: 'deny', status, location: '' },
    hits: [{ rule: 0, message, variables: [variable], data: '' }],
    score: 0,
  };
}

/**
 * The limit is high, because one value can match dozens of rules, and the user must see all hits in order to exclude
 * them.
 */
const maxReportedHits = 64;

/**
 * One hit for each rule and variable. The 949 rules, which evaluate the anomaly score, are left out: a user who
 * excluded them would disable all blocking.
 */
export function reportedHits(hits: readonly Hit[], target: string, withValues: boolean): ReportedHit[] {
  const path = pathPattern(unescape(target.split('?', 1)[0] ?? ''));
  return hits
    .filter(({ rule }) => Math.floor(rule / 1000) !== 949)
    .flatMap(({ rule, message, variables, data }) =>
      [...new Set(variables.map(reportedVariable))].map((variable) => ({
        rule,
        variable,
        path,
        message: message.slice(0, 200),
        ...(withValues && { value: data }),
      })),
    )
    .slice(0, maxReportedHits);
}

/**
 * Coraza parses a body of an unknown type as a form, so JSON that is sent as `text/plain` becomes the name of one argument,
 * passwords included. A name is therefore cut off at the first character that is unusual in names.
 */
function reportedVariable(name: string): string {
  if (name.startsWith('XML:')) return 'XML';
  // The core rule 942130 names these variables after a part of the value that has matched.
  if (name.startsWith('TX:942130_pair_')) return 'TX:942130_pair_*';
  const end = name.search(/[^\p{L}\p{M}\w.:/@[\]~+$-]/u);
  return end === -1 ? generalise(name) : generalise(name.slice(0, end)).replace(/\*?$/, '*');
}

export function describeHits(hits: readonly ReportedHit[], score: number): string {
  const parts = hits
    .slice(0, 3)
    .map(({ rule, variable, message }) => (rule === 0 ? message : `rule ${rule} in ${variable}`));
  return [...parts, ...(score > 0 ? [`score ${score}`] : [])].join(', ');
}
