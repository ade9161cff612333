// Sprig functions for letter case, abbreviation and line wrapping.

import { bytesOfText, textOfBytes } from '../bytes.ts';
import { replaceEach, spend, spendCharacters, spendText } from '../limits.ts';
import { func, type Functions } from './define.ts';

export const wordFunctions: Functions = {
  untitle: func(['string'], (text) => replaceEach(text, /(?<!\S)\S/gu, (first) => first.toLowerCase())),
  swapcase: func(['string'], swapCase),
  nospace: func(['string'], (text) => text.replace(/\s/gu, '')),
  initials: func(['string'], (text) => (text.match(/(?<!\S)\S/gu) ?? []).join('')),
  abbrev: func(['int', 'string'], (width, text) => (width < 4 ? text : abbreviate(text, 0, width))),
  abbrevboth: func(['int', 'int', 'string'], (left, right, text) => {
    return right < 4 || (left > 0 && right < 7) ? text : abbreviate(text, left, right);
  }),
  snakecase: func(['string'], (text) => separated(text, '_')),
  kebabcase: func(['string'], (text) => separated(text, '-')),
  camelcase: func(['string'], camelCase),
  wrap: func(['int', 'string'], (width, text) => wrap(text, width, { lineEnd: '\n', breaksWords: false })),
  wrapWith: func(['int', 'string', 'string'], (width, lineEnd, text) => {
    return wrap(text, width, { lineEnd: lineEnd || '\n', breaksWords: true });
  }),
};

function swapCase(text: string): string {
  return replaceEach(text, /\p{L}/gu, (letter) =>
    /\p{Ll}/u.test(letter) ? letter.toUpperCase() : letter.toLowerCase(),
  );
}

/** Runs `change` on a string with one character per byte. */
function inBytes(text: string, change: (bytes: string) => string): string {
  const changed = change(bytesOfText(text).toString('latin1'));
  spendText(changed.length);
  return textOfBytes(Buffer.from(changed, 'latin1'));
}

const dots = '...';

function abbreviate(text: string, offset: number, width: number): string {
  return inBytes(text, (bytes) => abbreviateBytes(bytes, offset, width));
}

function abbreviateBytes(text: string, offset: number, width: number): string {
  const { length } = text;
  const room = width - dots.length;
  if (length <= width) return text;
  const start = Math.min(offset, length - room);
  if (start <= 4) return text.slice(0, room) + dots;
  if (start + room >= length) return dots + text.slice(length - room);
  return dots + abbreviateBytes(text.slice(start), 0, room);
}

/** Lowercase letters, and letters without case except Chinese characters. */
const small = String.raw`[\p{L}--\p{Lu}--\p{Script=Han}]`;
const capitalized = String.raw`\p{Lu}+(?=\p{Lu}${small})|\p{Lu}{2,}|\p{Lu}${small}*`;
const pieces = new RegExp(
  String.raw`(?<gap>[\-_\s]+)|(?<mark>\p{P}+)|(?<number>\p{N}+)|(?<small>${small}+)|${capitalized}|[\p{Script=Han}[^\-_\s\p{P}\p{N}\p{L}]]+|\p{L}`,
  'gv',
);

const stepsOfPiece = 8;

/** `HTTPServer2Go` becomes `http_server2_go`: digits belong to the previous word unless lowercase letters follow. */
function separated(text: string, separator: string): string {
  const found = Array.from(text.matchAll(pieces), ({ 0: piece, groups = {} }): Piece => {
    spend(stepsOfPiece);
    return { piece, gap: groups['gap'], mark: groups['mark'], number: groups['number'], small: groups['small'] };
  });
  let result = '';
  let isInside = false;
  for (let i = 0; i < found.length; i++) {
    const { piece, gap, mark, number } = found[i] as Piece;
    if (gap !== undefined || mark !== undefined) {
      result += gap === undefined ? piece : separator.repeat(gap.length);
      isInside = false;
      continue;
    }
    result += (isInside ? separator : '') + piece.toLowerCase();
    isInside = true;
    if (number === undefined) {
      if (found[i + 1]?.number !== undefined && found[i + 2]?.small === undefined) result += found[++i]?.piece ?? '';
      continue;
    }
    while (found[i + 1]?.small !== undefined || found[i + 1]?.number !== undefined) result += found[++i]?.piece ?? '';
  }
  return result;
}

interface Piece {
  readonly piece: string;
  readonly gap: string | undefined;
  readonly mark: string | undefined;
  readonly number: string | undefined;
  readonly small: string | undefined;
}

/** Keeps leading separators, and all but the last character of a run of separators. */
function camelCase(text: string): string {
  const start = /^[-_\s]*/u.exec(text)?.[0] ?? '';
  const rest = text.slice(start.length);
  const joined = replaceEach(rest, /[-_\s][^-_\s]/gu, (pair) => pair.slice(1).toUpperCase());
  return start + joined.slice(0, 1).toUpperCase() + joined.slice(1);
}

interface Wrapping {
  readonly lineEnd: string;
  /** Whether to split words that are longer than a line. */
  readonly breaksWords: boolean;
}

function wrap(text: string, width: number, { lineEnd, breaksWords }: Wrapping): string {
  const size = Math.max(width, 1);
  const end = bytesOfText(lineEnd).toString('latin1');
  return inBytes(text, (bytes) => {
    spendText((bytes.length / size) * end.length);
    let wrapped = '';
    let at = 0;
    while (bytes.length - at > size) {
      if (bytes[at] === ' ') {
        at++;
        continue;
      }
      spendCharacters(1);
      // Only this line is searched, or a text without spaces would take quadratic time.
      let space = at + bytes.slice(at, at + size + 1).lastIndexOf(' ');
      if (space < at && !breaksWords) space = bytes.indexOf(' ', at + size);
      if (space < at && !breaksWords) break;
      wrapped += bytes.slice(at, space < at ? at + size : space) + end;
      at = space < at ? at + size : space + 1;
    }
    return wrapped + bytes.slice(at);
  });
}
