// Formats statuses for the terminal: one line per changed object, and one per further finding. It prints nothing
// itself. Control characters are not passed through from objects, so that a manifest cannot control the terminal.

import { visible } from '#proxy/common/primitives/text/control-characters.ts';
import { type Condition, conditionReasons, conditionTypes, findingText } from './conditions.ts';
import type { ObjectStatus } from './object-status.ts';

const maxFindings = 10;

/** `locationOf` gives the place of a field (`web.yaml:12`), or of the object for an empty path; `` when it has none. */
export function printChanges(
  changed: ReadonlyMap<string, ObjectStatus | null>,
  locationOf: (key: string, path: string) => string = () => '',
  summaryOf: (status: ObjectStatus) => string | null = () => null,
): string[] {
  return [...changed].map(([key, status]) => {
    if (status === null) return visible(`${titleOf(key)}: removed`);
    const where = (path: string): string => {
      const location = locationOf(key, path);
      return location === '' ? '' : ` (${location})`;
    };
    const state = summaryOf(status) ?? (conditionsSummary(status.conditions) || 'accepted');
    const quoted = status.conditions.flatMap(
      ({ message }) => status.diagnostics.find((one) => message.startsWith(findingText(one))) ?? [],
    );
    return [`${titleOf(key)}${where(quoted[0]?.path ?? '')}: ${state}`, ...furtherFindings(status, state, where)]
      .map(visible)
      .join('\n    ');
  });
}

/** Lists the findings that the conditions only count, so that the user can fix them all at once. */
function furtherFindings({ diagnostics }: ObjectStatus, state: string, where: (path: string) => string): string[] {
  const further = diagnostics.filter((one) => !state.includes(findingText(one)));
  const shown = further.slice(0, maxFindings).map((one) => findingText(one) + where(one.path));
  return further.length > shown.length ? [...shown, `and ${further.length - shown.length} more`] : shown;
}

/** The most important facts first: rejections, unresolved references, and whether the object runs. */
export function conditionsSummary(conditions: readonly Condition[]): string {
  const parts: string[] = [];
  for (const { type, status, reason, message } of conditions) {
    const suffix = message === '' ? '' : `, ${message}`;
    // There is no need to add that a rejected object does not run.
    if (type === conditionTypes.programmed && reason === conditionReasons.refused && parts.length > 0) continue;
    if (type === conditionTypes.programmed) parts.push(programmedText(status, reason, suffix));
    else if (status === 'False')
      parts.push(`${type === conditionTypes.accepted ? 'not accepted' : 'unresolved'} (${reason})${suffix}`);
    else if (message !== '') parts.push(`accepted with warnings${suffix}`);
  }
  return parts.join('; ');
}

function programmedText(status: Condition['status'], reason: string, suffix: string): string {
  if (status === 'True') return 'live';
  return status === 'Unknown' ? `${reason.toLowerCase()}${suffix}` : `not programmed (${reason})${suffix}`;
}

function titleOf(key: string): string {
  const [kind = '', namespace = '', name = ''] = key.split('/');
  return namespace === '' ? `${kind} ${name}` : `${kind} ${namespace}/${name}`;
}
