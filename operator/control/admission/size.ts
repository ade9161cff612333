// Limits on the size of an object under validation. Its author controls the depth and the number of values, and parsing
// cost grows with both. Anything over these limits is not one of our kinds or is too large for one object. The walk is
// breadth-first and iterative, so no depth can overflow the stack.

const objectBounds = { levels: 256, values: 100_000 };
export type ObjectBounds = typeof objectBounds;

/** Describes the exceeded limit as the end of a sentence; null if the object is within the limits. */
export function sizeFault(object: unknown, { levels, values }: ObjectBounds = objectBounds): string | null {
  let level: unknown[] = [object];
  let seen = 1;
  for (let depth = 0; level.length > 0; depth++) {
    if (depth > levels) return `is nested more than ${levels} levels deep; remove the extra levels`;
    const below: unknown[] = [];
    for (const value of level) {
      if (typeof value !== 'object' || value === null) continue;
      const members: unknown[] = Array.isArray(value) ? value : Object.values(value);
      seen += members.length;
      if (seen > values) return `has more than ${values} values; split it into several objects`;
      for (const member of members) if (typeof member === 'object') below.push(member);
    }
    level = below;
  }
  return null;
}
