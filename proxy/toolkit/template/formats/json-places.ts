// Tracks whether a position in a text is inside a JSON string, as long as the text looks like JSON.

/** Characters that JSON allows outside of strings. */
const structure = new Set(' \t\n\r{}[],:0123456789+-.eEtrufalsn');

export class JsonText {
  /** Null until the first character that is not white space. */
  private isJson: boolean | null = null;
  private isQuoted = false;
  private isEscaped = false;

  get isInString(): boolean {
    return this.isJson === true && this.isQuoted;
  }

  read(text: string): void {
    for (let i = 0; i < text.length && this.isJson !== false; i++) this.step(text[i] as string);
  }

  private step(c: string): void {
    if (this.isJson === null && !/\s/.test(c)) this.isJson = c === '{' || c === '[';
    if (this.isEscaped) this.isEscaped = false;
    else if (c === '"') this.isQuoted = !this.isQuoted;
    else if (this.isQuoted) this.isEscaped = c === '\\';
    else if (!structure.has(c)) this.isJson = false;
  }
}

/** Escapes the value unless it is already escaped. */
export function inJsonString(value: string): string {
  // oxlint-disable-next-line no-control-regex -- JSON escapes them
  if (/^(?:[^"\\\0-\x1f]|\\(?:["\\/bfnrt]|u[\da-f]{4}))*$/i.test(value)) return value;
  return JSON.stringify(value).slice(1, -1);
}
