// The `rewrite` directive of nginx as steps of a Rewriter.

import type { Condition } from '#proxy/filters/schemas.ts';
import type { Action, Step } from './origins.ts';

export interface Rewrite {
  readonly pattern: string;
  readonly replacement: string;
  /** Status of the redirect. Without one, only a replacement that is a URL redirects, with 302. */
  readonly status?: number;
  /** Actions after the path was replaced. */
  readonly afterwards?: readonly Action[];
}

export function rewriteSteps({ pattern, replacement, status, afterwards = [] }: Rewrite): Step[] {
  const matches: Condition = { value: '$uri', matches: pattern };
  // A trailing question mark drops the client's query. Otherwise it is appended to the new query.
  const keepsQuery = !replacement.endsWith('?');
  const target = keepsQuery ? replacement : replacement.slice(0, -1);
  const mark = target.indexOf('?');
  const joins = keepsQuery && mark !== -1;
  const joint: Step[] = joins ? jointSteps : [];
  if (status !== undefined || isRedirectTarget(target)) {
    const location = target + (joins ? '${query-joint}$args' : keepsQuery ? '$is_args$args' : '');
    return [...joint, { when: [matches], do: [{ respond: { status: status ?? 302, location } }] }];
  }
  const actions: Action[] = [];
  if (mark !== -1) actions.push({ query: target.slice(mark + 1) + (joins ? '${query-joint}$args' : '') });
  actions.push({ path: (mark === -1 ? target : target.slice(0, mark)) || '/' });
  if (mark === -1 && !keepsQuery) actions.push({ query: '' });
  return [...joint, { when: [matches], do: [...actions, ...afterwards] }];
}

/** nginx redirects the client if the replacement of a rewrite is a URL. */
export function isRedirectTarget(replacement: string): boolean {
  return /^(https?:\/\/|\$scheme)/.test(replacement);
}

const jointSteps: Step[] = [
  { do: [{ set: { name: 'query-joint', value: '' } }] },
  { when: [{ value: '$is_args' }], do: [{ set: { name: 'query-joint', value: '&' } }] },
];
