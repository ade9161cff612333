// Splits a template into text and the tokens of its actions, like Go's text/template.

import { TemplateError } from './errors.ts';

export type TokenKind =
  | 'text'
  | 'left'
  | 'right'
  | 'end of the template'
  | 'space'
  | 'operator'
  | 'field'
  | 'variable'
  | 'identifier'
  | 'keyword'
  | 'dot'
  | 'nil'
  | 'bool'
  | 'number'
  | 'character'
  | 'string';

export interface Token {
  readonly kind: TokenKind;
  /** As written; fields without their dot. */
  readonly text: string;
  readonly at: number;
}

export interface Delimiters {
  readonly left: string;
  readonly right: string;
}

const keywords = new Set(['block', 'break', 'continue', 'define', 'else', 'end', 'if', 'range', 'template', 'with']);

export function tokenize(source: string, delimiters: Delimiters): Token[] {
  return new Tokenizer(source, delimiters).run();
}

class Tokenizer {
  private readonly source: string;
  private readonly left: string;
  private readonly right: string;
  private readonly tokens: Token[] = [];
  private at = 0;
  private depth = 0;

  constructor(source: string, { left, right }: Delimiters) {
    this.source = source;
    this.left = left;
    this.right = right;
  }

  run(): Token[] {
    while (this.at < this.source.length) {
      const open = this.source.indexOf(this.left, this.at);
      if (open === -1) {
        this.text(this.source.length, false);
        break;
      }
      const inside = open + this.left.length;
      const trims = this.source[inside] === '-' && isSpace(this.source[inside + 1]);
      this.text(open, trims);
      this.at = trims ? inside + 2 : inside;
      if (this.source.startsWith('/*', this.at)) this.comment(open);
      else this.action(open);
    }
    this.add('end of the template', '', this.source.length);
    return this.tokens;
  }

  private add(kind: TokenKind, text: string, at: number): void {
    this.tokens.push({ kind, text, at });
  }

  private fail(reason: string, at: number = this.at): never {
    throw new TemplateError(reason, this.source, at);
  }

  private text(end: number, trims: boolean): void {
    let last = end;
    while (trims && last > this.at && isSpace(this.source[last - 1])) last--;
    if (last > this.at) this.add('text', this.source.slice(this.at, last), this.at);
    this.at = end;
  }

  private comment(open: number): void {
    const end = this.source.indexOf('*/', this.at + 2);
    if (end === -1) this.fail('this comment is not closed; add `*/`', open);
    this.at = end + 2;
    const length = this.closing();
    if (length === 0) this.fail(`a comment needs an action of its own: expected \`${this.right}\` after \`*/\``);
    this.close(length);
  }

  /** Length of the right delimiter at this position, including the trim marker; 0 if there is none. */
  private closing(): number {
    const { source, at, right } = this;
    if (isSpace(source[at]) && source[at + 1] === '-' && source.startsWith(right, at + 2)) return right.length + 2;
    return source.startsWith(right, at) ? right.length : 0;
  }

  private close(length: number): void {
    this.at += length;
    if (length > this.right.length) while (isSpace(this.source[this.at])) this.at++;
  }

  private action(open: number): void {
    this.add('left', this.left, open);
    this.depth = 0;
    for (;;) {
      const length = this.closing();
      if (length > 0) {
        if (this.depth > 0) this.fail('a parenthesis is not closed; add `)`');
        this.add('right', this.right, this.at);
        this.close(length);
        return;
      }
      if (this.at >= this.source.length) this.fail(`this action is not closed; add \`${this.right}\``, open);
      this.word();
    }
  }

  private word(): void {
    const { source, at } = this;
    const c = source[at] as string;
    if (isSpace(c)) this.space();
    else if (c === '"') this.quoted('string', /"(?:[^"\\\n]|\\[^\n])*"/y);
    else if (c === '`') this.quoted('string', /`[^`]*`/y);
    else if (c === "'") this.quoted('character', /'(?:[^'\\\n]|\\[^\n])*'/y);
    else if (c === '$') this.name('variable', at + 1);
    else if (c === '.' && !isDigit(source[at + 1])) this.field();
    else if (/[-+.\d]/.test(c)) this.number();
    else if (isLetter(source, at)) this.name('identifier', at);
    else this.operator(c);
  }

  private space(): void {
    const start = this.at;
    do this.at++;
    while (isSpace(this.source[this.at]) && this.closing() === 0);
    this.add('space', this.source.slice(start, this.at), start);
  }

  /** Rejects the comparisons and logical operators of other languages, and names the function for each. */
  private checkInfix(): void {
    const [infix = ''] = /^(?:[=!<>]=|&&|\|\||[<>!])/.exec(this.source.slice(this.at, this.at + 2)) ?? [];
    // A custom closing delimiter may begin with the second character.
    const call =
      infix.length === 2 && this.source.startsWith(this.right, this.at + 1) ? undefined : infixCalls.get(infix);
    if (call !== undefined) this.fail(`unexpected \`${infix}\`; templates have no operators, so write \`${call}\``);
  }

  private operator(c: string): void {
    this.checkInfix();
    const text = this.source.startsWith(':=', this.at) ? ':=' : c;
    if (!['|', '(', ')', '=', ':=', ','].includes(text)) this.fail(`unexpected \`${text}\``);
    if (text === '(') this.depth++;
    if (text === ')' && --this.depth < 0) this.fail('unexpected `)`');
    this.add('operator', text, this.at);
    this.at += text.length;
  }

  private quoted(kind: TokenKind, form: RegExp): void {
    const text = this.match(form);
    if (text === '') this.fail(`this ${kind} is not closed; add ${this.source[this.at]}`);
    this.add(kind, text, this.at);
    this.at += text.length;
  }

  private field(): void {
    const start = this.at;
    const name = this.wordAt(start + 1);
    if (name === '') this.add('dot', '.', start);
    else this.add('field', name, start);
    this.at = start + 1 + name.length;
    this.checkEnd();
  }

  private name(kind: 'variable' | 'identifier', from: number): void {
    const start = this.at;
    this.at = from + this.wordAt(from).length;
    const text = this.source.slice(start, this.at);
    this.checkEnd();
    if (kind === 'variable') this.add(kind, text, start);
    else if (text === 'nil') this.add('nil', text, start);
    else if (text === 'true' || text === 'false') this.add('bool', text, start);
    else this.add(keywords.has(text) ? 'keyword' : kind, text, start);
  }

  private number(): void {
    const text = this.match(
      /[-+]?(?:0[xX][\da-fA-F_]*(?:\.[\da-fA-F_]*)?(?:[pP][-+]?[\d_]*)?|0[oO][0-7_]*|0[bB][01_]*|[\d_]*(?:\.[\d_]*)?(?:[eE][-+]?[\d_]*)?)/y,
    );
    const end = this.at + text.length;
    if (isLetter(this.source, end)) this.fail(`\`${text}${this.wordAt(end)}\` is not a number`);
    this.add('number', text, this.at);
    this.at = end;
  }

  private match(form: RegExp): string {
    form.lastIndex = this.at;
    return form.exec(this.source)?.[0] ?? '';
  }

  private wordAt(at: number): string {
    const form = /[\p{L}\p{Nd}_]*/uy;
    form.lastIndex = at;
    return form.exec(this.source)?.[0] ?? '';
  }

  /** Rejects operators after a name, so that nobody takes `$x+2` for a sum. */
  private checkEnd(): void {
    const next = this.source[this.at];
    if (next === undefined || ' \t\r\n.,|:)('.includes(next) || this.source.startsWith(this.right, this.at)) return;
    this.checkInfix();
    this.fail(`unexpected \`${next}\`; templates have no operators, use functions such as \`add\``);
  }
}

const infixCalls: ReadonlyMap<string, string> = new Map(
  Object.entries({
    '==': 'eq A B',
    '!=': 'ne A B',
    '<': 'lt A B',
    '<=': 'le A B',
    '>': 'gt A B',
    '>=': 'ge A B',
    '&&': 'and (A) (B)',
    '||': 'or (A) (B)',
    '!': 'not (A)',
  }),
);

function isSpace(c: string | undefined): boolean {
  return c === ' ' || c === '\t' || c === '\r' || c === '\n';
}

function isDigit(c: string | undefined): boolean {
  return c !== undefined && c >= '0' && c <= '9';
}

function isLetter(source: string, at: number): boolean {
  const form = /[\p{L}\p{Nd}_]/uy;
  form.lastIndex = at;
  return form.test(source);
}
