// Tells the words of a path from identifiers and tokens, which the statistics must never show. It errs on the side of
// hiding a word. A secret that is a short run of lower-case letters cannot be told from a word.

export const maxWordLength = 24;

const version = /^v\d{1,2}(?:\.\d{1,2}|[a-z]+\d?)?$/i;
/** The forms of words with digits: `oauth2`, `2fa` and `i18n`. */
const withDigits = /^(?:[A-Za-z][a-z]{1,7}\d\d?|\d[a-z]{2}|[a-z]\d\d?[a-z]|v\d\d?)$/;
/** Too many consonants in a row, too many rare letters, or too many letters without a break. */
const unpronounceable = /[^aeiouyAEIOUY]{7}|[jqxz].*[jqxz].*[jqxz]|[a-z]{16}/;
const capitalWithoutVowel = /(?![AEIOU])[A-Z][^aeiouyA-Z]*(?:[A-Z]|$)/;

/**
 * Runs for every request with an identifier in its path, because only words are remembered. Most identifiers are
 * recognised by the scan alone, which allocates nothing.
 */
export function isWord(text: string, from: number, to: number): boolean {
  const length = to - from;
  if (length > maxWordLength) return false;
  let digits = 0;
  let capitals = 0;
  let hasParts = false;
  for (let at = from; at < to; at++) {
    const code = text.charCodeAt(at);
    if (code >= 0x61 && code <= 0x7a) continue;
    if (code >= 0x41 && code <= 0x5a) capitals++;
    else if (code === 0x2d || code === 0x2e || code === 0x5f) hasParts = true;
    else if (code < 0x30 || code > 0x39 || ++digits > 4 || (digits === 2 && at === from + 1)) return false;
  }
  if (digits > 0 && digits === length) return false;
  const segment = text.slice(from, to);
  if (digits > 0 && version.test(segment)) return true;
  // Half of a random text's letters are capitals.
  if (digits > 2 || (length > 4 && capitals > 1 && capitals * 3 > length)) return false;
  return hasParts ? segment.split(/[-._]/).every(isReadablePart) : isReadablePart(segment);
}

function isReadablePart(part: string): boolean {
  if (/\d/.test(part)) return withDigits.test(part) && !unpronounceable.test(part);
  if (unpronounceable.test(part)) return false;
  // Fewer than a quarter of a random text's letters are vowels.
  return (
    part.length < 12 ||
    (part.replaceAll(/[^aeiouy]/gi, '').length * 4 >= part.length && !capitalWithoutVowel.test(part))
  );
}
