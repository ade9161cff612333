// Characters that act on the terminal or viewer that shows them: C0, DEL and C1, line and paragraph separators, and the marks
// that change the direction of text. Joiners are not among them, because ordinary words and emoji need them.

const control = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/u;
const everyControl = new RegExp(control, 'gu');
const everyControlInLines = new RegExp(`(?![\\t\\n])${control.source}`, 'gu');

export function hasControls(text: string): boolean {
  return control.test(text);
}

/** Writes them as `\u001b`, which means the same inside a string of JSON or a double-quoted one of YAML. */
export function escapeControls(text: string): string {
  return text.replace(everyControl, escape);
}

/** The same for output of several lines: tabs and line feeds stay. */
export function escapeControlsInLines(text: string): string {
  return text.replace(everyControlInLines, escape);
}

/** Returns the text on one line and with `�` for each of them, so that columns keep their width. */
export function visible(text: string): string {
  return text.replace(everyControl, '�');
}

function escape(character: string): string {
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`;
}
