// Clients may normally compare resourceVersions only for equality. Within one kind, however, etcd's are increasing
// decimal numbers. Any other format is treated as unordered.

/** True if `a` is earlier than `b`; false if not, or if they cannot be compared. */
export function isBefore(a: string, b: string): boolean {
  if (!isNumber(a) || !isNumber(b)) return false;
  return a.length === b.length ? a < b : a.length < b.length;
}

export function latest(a: string, b: string): string {
  return a === '' || isBefore(a, b) ? b : a;
}

function isNumber(version: string): boolean {
  return /^[1-9]\d*$/.test(version);
}
