// Characters that act on the terminal or viewer that shows them: C0, DEL and C1, line and paragraph separators, and the marks
// that change the direction of text. Joiners are not among them, because ordinary words and emoji need them.

const control = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/u;
const everyControl = new RegExp(control, 'gu');
const everyControlInLines = new RegExp(`(?![\\t\\n])${control.source}`, 'gu');

export function hasControls(text: string): boolean {
  return control.test(text);
}

/** Escapes control characters as `\u001b`, which is valid in JSON strings and double-quoted YAML strings. */
export function escapeControls(text: string): string {
  return text.replace(everyControl, jsonEscape);
}

/** Like escapeControls(), but keeps tabs and line feeds, for multi-line output. */
export function escapeControlsInLines(text: string): string {
  return text.replace(everyControlInLines, jsonEscape);
}

/** Returns the text on one line, with `�` for each control character, so that columns keep their width. */
export function visible(text: string): string {
  return text.replace(everyControl, '�');
}

export function jsonEscape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
