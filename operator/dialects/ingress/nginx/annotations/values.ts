// Parses values in nginx's syntax. Each function returns null for invalid input.

import { CidrError, CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { compile, RegexpError } from '#proxy/common/primitives/text/regexp.ts';
import { abridged } from '#proxy/common/primitives/text/wording.ts';

export function parseFlag(text: string): boolean | null {
  if (/^(1|t|true|on|yes)$/i.test(text)) return true;
  return /^(0|f|false|off|no)$/i.test(text) ? false : null;
}

export function parseCount(text: string): number | null {
  return /^\+?\d{1,15}$/.test(text) ? Number(text) : null;
}

/** `8m`, in bytes. */
export function parseSize(text: string): number | null {
  const [, digits, unit = ''] = /^(\d{1,18})([bkmg]?)$/.exec(text.toLowerCase()) ?? [];
  return digits === undefined ? null : Math.min(Number(digits) * 1024 ** 'bkmg'.indexOf(unit), Number.MAX_SAFE_INTEGER);
}

const seconds: Readonly<Record<string, number>> = {
  ms: 0.001,
  m: 60,
  h: 3600,
  d: 86_400,
  w: 604_800,
  M: 2_592_000,
  y: 31_536_000,
};

/** `60`, `20m` or `1h 30m`, in milliseconds. */
export function parseTime(text: string): number | null {
  if (text === '' || !/^(\d{1,10}(ms|[smhdwMy]) *)*\d{0,10}$/.test(text)) return null;
  const parts = [...text.matchAll(/(\d+)([a-zM]*)/g)];
  return parts.reduce(
    (sum, [, digits, unit = '']) => sum + Math.round(Number(digits) * (seconds[unit] ?? 1) * 1000),
    0,
  );
}

/** Separated by commas. */
export function parseList(text: string): string[] {
  return text
    .split(',')
    .map((entry) => entry.trim())
    .filter((entry) => entry !== '');
}

export function isNetwork(text: string): boolean {
  try {
    return new CidrSet([text]).size === 1;
  } catch (error) {
    if (error instanceof CidrError) return false;
    throw error;
  }
}

export function isHeaderName(text: string): boolean {
  return /^[\w.-]{1,256}$/.test(text);
}

/**
 * In PCRE, `$` also matches before a final line feed, so `\.php$` covers `/a.php%0A`. In RE2 it does not. After `.*` nothing
 * has to change, because a dot matches a line feed here.
 */
export function fromPcre(pattern: string): string {
  const piece = /\\Q.*?(?:\\E|$)|\\.|\[\^?\]?(?:\[:\^?\w+:\]|\\.?|[^\]\\])*(?:\]|$)|(?:\.[*+]|\(\.[*+]\))?\$/gs;
  return pattern.replaceAll(piece, (found) => (found === '$' ? String.raw`\n?$` : found));
}

/** Why an nginx expression cannot be used here, as the end of a sentence about it; `` if it can be used. */
export function regexpProblem(pattern: string): string {
  try {
    compile(pattern);
    return '';
  } catch (error) {
    if (!(error instanceof RegexpError)) throw error;
    const linear = 'which cannot be matched in linear time';
    if (/\(\?[=!]/.test(pattern)) return `needs look-ahead, ${linear}`;
    if (/\(\?<[=!]/.test(pattern)) return `needs look-behind, ${linear}`;
    if (/\\[1-9gk]/.test(pattern)) return `needs a back-reference, ${linear}`;
    return `is not a valid regular expression: ${error.reason}`;
  }
}

export function quoted(text: string): string {
  return JSON.stringify(abridged(text, 80));
}
