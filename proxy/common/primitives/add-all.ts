/**
 * Appends to lists whose size depends on user input. `list.push(...more)` puts every entry on the stack, which has room
 * for about 120,000.
 */
export function addAll<T>(list: T[], more: Iterable<T>): void {
  for (const one of more) list.push(one);
}
