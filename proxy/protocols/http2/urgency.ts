// Urgency of a request (RFC 9218 4.1), from 0 (first) to 7 (last). The field is also forwarded unchanged. The parameter `i`
// has no effect here, because streams of the same urgency always take turns.

export const defaultUrgency = 3;

/** Parses `priority` or PRIORITY_UPDATE. Invalid values are ignored. */
export function urgencyOf(value: string): number {
  let urgency = defaultUrgency;
  let start = 0;
  for (let i = 0; i <= value.length; i++) {
    if (i < value.length && value.charCodeAt(i) !== 0x2c) continue;
    const member = value.slice(start, i).trim();
    start = i + 1;
    if (!member.startsWith('u=')) continue;
    const digit = member.charCodeAt(2) - 48;
    const alone = member.length === 3 || member.charCodeAt(3) === 0x3b;
    // The last parameter with the same name is used (RFC 9651 3.2).
    urgency = alone && digit >= 0 && digit <= 7 ? digit : defaultUrgency;
  }
  return urgency;
}
