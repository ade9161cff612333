// Escapes and indents the values that a template prints into YAML. Go prints them unchanged, so a quote in a value ends the
// string around it, and a line break ends a block:
//
//   body: "hello {{ .name }}"     Ada "X"        becomes   body: "hello Ada \"X\""
//   body: |                       one⏎two        becomes   body: |
//     {{ .text }}                                            one
//                                                            two
//
// Inside text that is JSON, the same applies to JSON strings.
//
// Values that fit already are not changed, because templates may escape and indent them on their own. Neither are values
// whose quotes come from the template, as in `["{{ join "\", \"" .names }}"]`, and values outside of quotes and blocks, which
// may be numbers, lists or maps.

/** What an action has printed. */
export interface Inserted {
  readonly start: number;
  readonly end: number;
  /** Characters of the constants in the action: these come from the template and not from its data. */
  readonly authored: string;
}

export interface Placed {
  readonly text: string;
  /** Values outside of quotes and blocks. */
  readonly free: Inserted[];
}

export function placeValues(source: string, inserted: readonly Inserted[]): Placed {
  const scanner = new Scanner();
  const free: Inserted[] = [];
  let last = 0;
  for (const { start, end, authored } of inserted) {
    scanner.read(source.slice(last, start));
    const from = scanner.text.length;
    const isFollowed = /^ *[^ \n]/.test(source.slice(end, end + 200));
    const isPlaced = scanner.insert(source.slice(start, end), { authored, isFollowed });
    if (!isPlaced) free.push({ start: from, end: scanner.text.length, authored });
    last = end;
  }
  return { text: scanner.text + source.slice(last), free };
}

type Mode = 'plain' | 'double' | 'single' | 'comment' | 'header' | 'block';

/** Reads just enough YAML to know whether a position is in quotes or in a block. */
class Scanner {
  text = '';
  private mode: Mode = 'plain';
  private column = 0;
  /** Only spaces precede this position on its line. */
  private atStart = true;
  /** Only spaces and dashes precede this position on its line. */
  private atNode = true;
  /** A quoted string or a block may start here. */
  private opens = true;
  private flows = 0;
  private before = '\n';
  /** Column of the key or dash that owns the block, and indentation of the block; -1 until it is known. */
  private owner = 0;
  private indent = -1;
  /** Content of the quotes or the block. */
  private json = new JsonText();

  read(part: string): void {
    this.text += part;
    for (let i = 0; i < part.length; i++) {
      const c = part[i] as string;
      if (c === '\\' && this.mode === 'double') i++;
      else this.step(c, part[i + 1] ?? '');
      this.before = c;
    }
  }

  /** True if the value is in quotes or in a block, and cannot leave it. */
  insert(value: string, { authored, isFollowed }: { authored: string; isFollowed: boolean }): boolean {
    const keepsQuotes = authored.includes('"');
    const own = this.json.isInString && !keepsQuotes ? inJsonString(value) : value;
    if (this.mode === 'double') {
      this.text += keepsQuotes ? value : inDouble(value);
    } else if (this.mode === 'single') {
      this.text += authored.includes("'") ? own : inSingle(own, this.owner + 1);
      this.json.read(own);
    } else if (this.mode === 'block' && this.insertInBlock(own, isFollowed)) {
      this.json.read(own);
    } else {
      this.read(value);
      return false;
    }
    return true;
  }

  private insertInBlock(value: string, isFollowed: boolean): boolean {
    const lines = value.split('\n');
    const [first = '', ...others] = lines;
    const written = lines.findIndex((line) => line.trim() !== '');
    if ((this.atStart && written === 0) || (this.indent === -1 && written !== -1)) {
      const column = (written === 0 ? this.column : 0) + (lines[written] ?? '').search(/\S/);
      if (column <= this.owner || column < this.indent) return false;
      if (this.indent === -1) this.indent = column;
    }
    const { indent } = this;
    const isOutside = (line: string, i: number): boolean => {
      const isBlank = line.trim() === '' && !(i === others.length - 1 && isFollowed);
      return !isBlank && line.length - line.trimStart().length < indent;
    };
    const pad = indent > 0 && others.some(isOutside) ? ' '.repeat(indent) : '';
    this.text += [first, ...others.map((line) => pad + line)].join('\n');
    const last = others.length === 0 ? first : pad + (others.at(-1) ?? '');
    this.column = (others.length === 0 ? this.column : 0) + last.length;
    this.atStart = (others.length > 0 || this.atStart) && last.trim() === '';
    return true;
  }

  private step(c: string, next: string): void {
    if (c === '\n') {
      this.endLine();
      return;
    }
    if (this.mode === 'block' && this.atStart && c !== ' ') this.beginBlockLine();
    switch (this.mode) {
      case 'plain':
        if (c !== ' ') this.beginNode(c, next);
        this.stepPlain(c, next);
        break;
      case 'double':
        if (c === '"') this.close();
        break;
      case 'single':
        if (c === "'") this.close();
        else this.json.read(c);
        break;
      case 'block':
        this.json.read(c);
        break;
      case 'comment':
      case 'header':
        break;
    }
    this.column++;
    if (c !== ' ') this.atStart = false;
  }

  private endLine(): void {
    if (this.mode === 'header') {
      this.mode = 'block';
      this.json = new JsonText();
      this.indent = -1;
    }
    if (this.mode === 'comment') this.mode = 'plain';
    this.column = 0;
    this.atStart = true;
    this.atNode = true;
    if (this.mode === 'plain') this.opens = true;
  }

  /** The first line sets the indentation of a block. A line with less indentation ends it. */
  private beginBlockLine(): void {
    if (this.indent === -1 && this.column > this.owner) this.indent = this.column;
    if (this.indent === -1 || this.column < this.indent) {
      this.mode = 'plain';
      this.opens = true;
    }
  }

  private close(): void {
    this.mode = 'plain';
    this.opens = false;
  }

  private stepPlain(c: string, next: string): void {
    const { before, opens } = this;
    if (c === ' ' || c === '\t') {
      if (before === ':') this.opens = true;
    } else if (c === '#' && (this.atStart || before === ' ')) {
      this.mode = 'comment';
    } else if (c === '"' && opens) {
      this.mode = 'double';
    } else if (c === "'" && (opens || before === "'")) {
      // Two quotes in a row stand for one.
      this.mode = 'single';
      if (opens) this.json = new JsonText();
    } else if ((c === '|' || c === '>') && opens && this.flows === 0) {
      this.mode = 'header';
    } else if (this.flows > 0 && (c === ',' || c === ':')) {
      this.opens = true;
    } else if ((c === '[' || c === '{') && opens) {
      this.flows++;
    } else if ((c === ']' || c === '}') && this.flows > 0) {
      this.flows--;
      this.opens = false;
    } else {
      this.opens = opens && isDash(c, next);
    }
  }

  /** A block is owned by the key on its line, or by the dash before it. */
  private beginNode(c: string, next: string): void {
    if (this.atNode && this.flows === 0 && c !== '|' && c !== '>') this.owner = this.column;
    this.atNode = this.atNode && isDash(c, next);
  }
}

function isDash(c: string, next: string): boolean {
  return c === '-' && (next === ' ' || next === '\n');
}

const escapes = /\\(?:[0abtnvfre "/\\N_LP\t\n]|x[\da-fA-F]{2}|u[\da-fA-F]{4}|U[\da-fA-F]{8})/g;

/** Escapes the value unless it is already escaped. */
function inDouble(value: string): string {
  // oxlint-disable-next-line no-control-regex -- YAML has none
  const needsEscape = /["\\\0-\x08\x0b-\x1f\x7f]/;
  if (!needsEscape.test(value) || !needsEscape.test(value.replace(escapes, ''))) return value.replaceAll('\n', '\\n');
  return JSON.stringify(value).slice(1, -1);
}

/** YAML reads a single line break in quotes as a space, and two as one. */
function inSingle(value: string, indent: number): string {
  const quoted = value.replaceAll("''", '').includes("'") ? value.replaceAll("'", "''") : value;
  return quoted.replace(/\n+/g, (breaks) => `\n${breaks}${' '.repeat(indent)}`);
}

/** Characters that JSON allows outside of strings. */
const structure = new Set(' \t\n\r{}[],:0123456789+-.eEtrufalsn');

class JsonText {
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
function inJsonString(value: string): string {
  // oxlint-disable-next-line no-control-regex -- JSON escapes them
  if (/^(?:[^"\\\0-\x1f]|\\(?:["\\/bfnrt]|u[\da-f]{4}))*$/i.test(value)) return value;
  return JSON.stringify(value).slice(1, -1);
}
