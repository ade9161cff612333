// Canonical JSON: keys sorted, no white space, undefined members left out. Equal values give equal bytes.

/** Stringifying a sorted copy is about twice as fast as joining the pieces of the text, and leaves far less garbage. */
export function canonicalJson(value: unknown): string {
  return JSON.stringify(sortedCopy(value));
}

function sortedCopy(value: unknown): unknown {
  if (value === null || typeof value !== 'object') return value;
  if (Array.isArray(value)) return value.map(sortedCopy);
  const members = value as Readonly<Record<string, unknown>>;
  const names = sortedNames(members);
  const isOrdinary = !names.some(isSpecialName);
  const copy: Record<string, unknown> = isOrdinary ? {} : Object.create(null);
  for (const name of names) copy[name] = sortedCopy(members[name]);
  return isOrdinary ? copy : new Proxy(copy, { ownKeys: () => names });
}

/** An ordinary object lists integer keys first and in numeric order, and does not store `__proto__` as a member. */
function isSpecialName(name: string): boolean {
  const first = name.charCodeAt(0);
  return (first >= 0x30 && first <= 0x39) || name === '__proto__';
}

/** Few names are sorted by insertion, because the built-in sort is slow to set up. */
function sortedNames(members: object): readonly string[] {
  const names = Object.keys(members);
  if (names.length > 24) return names.toSorted();
  for (let next = 1; next < names.length; next++) {
    const name = names[next] as string;
    let at = next;
    for (; at > 0 && (names[at - 1] as string) > name; at--) names[at] = names[at - 1] as string;
    names[at] = name;
  }
  return names;
}
