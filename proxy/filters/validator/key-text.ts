// Keys in the format of Easegress objects, which is hex.

/** Plain PEM is accepted too. */
export function pemOf(text: string): string {
  const compact = text.trim();
  return /^[\da-f]+$/i.test(compact) ? Buffer.from(compact, 'hex').toString() : text;
}
