// The Gateway API has no field for warnings, and each condition names one fault. Findings that no condition quotes are
// added to the message of Accepted, so that `kubectl` shows them all. Status and reason still follow the specification.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { type Condition, conditionTypes, findingText } from '#operator/control/status/conditions.ts';

/** In characters. This leaves room for the count of the remaining findings before the message is truncated. */
const maxListed = 4_000;

/** `elsewhere`: further conditions in the same status, such as those of listeners. */
export function withFindings(
  conditions: readonly Condition[],
  diagnostics: readonly Diagnostic[],
  elsewhere: readonly Condition[] = [],
): readonly Condition[] {
  const quoted = [...conditions, ...elsewhere].map(({ message }) => message).join('\n');
  // The wait for the host record is brief, and Programmed reports it.
  const others = diagnostics.filter(({ code, message }) => code !== 'HostPending' && !quoted.includes(message));
  if (others.length === 0) return conditions;
  const ordered = others.toSorted((a, b) => Number(b.severity === 'error') - Number(a.severity === 'error'));
  return conditions.map((condition) => {
    if (condition.type !== conditionTypes.accepted) return condition;
    const lines = ordered.map((found) => `${found.code}: ${findingText(found)}`);
    let { length } = condition.message;
    const listed = lines.filter((line, index) => (length += line.length + 1) <= maxListed || index === 0);
    const rest =
      listed.length < lines.length ? `and ${lines.length - listed.length} more, which \`easegress status\` lists` : '';
    return { ...condition, message: [condition.message, ...listed, rest].filter((line) => line !== '').join('\n') };
  });
}

/** A finding about one parent belongs only in that parent's entry. */
export function concerns(path: string, parent: number | undefined): boolean {
  return !path.startsWith('spec.parentRefs[') || path.startsWith(`spec.parentRefs[${parent}]`);
}
