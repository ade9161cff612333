// Splits a sample's filter expression into tokens, for request-filter.ts.

export interface Token {
  readonly kind: 'word' | 'quoted' | 'sign' | 'end';
  readonly text: string;
  readonly position: number;
}

export class FilterError extends Error {
  /** Offset in the expression. */
  readonly position: number;

  constructor(message: string, position: number) {
    super(message);
    this.name = 'FilterError';
    this.position = position;
  }
}

const signOrWord = /(===?|!==?|[=!]~|<=|>=|&&|\|\||[()=<>!,&|])|[^\s()=<>!,&|"'“‘]+/y;

/** Phones and chat programs replace straight quotes with curly ones. */
const closingQuotes: Readonly<Record<string, string>> = { '"': '"', "'": "'", '“': '”', '‘': '’' };

/** Throws FilterError. */
export function tokensOf(text: string): Token[] {
  const tokens: Token[] = [];
  let position = 0;
  while (position < text.length) {
    const first = text.charAt(position);
    const closing = closingQuotes[first];
    if (closing !== undefined) {
      const { value, end } = readQuoted(text, position, closing);
      tokens.push({ kind: 'quoted', text: value, position });
      position = end;
      continue;
    }
    signOrWord.lastIndex = position;
    // The pattern fails to match only at white space.
    const [found, sign] = signOrWord.exec(text) ?? [];
    if (found !== undefined) tokens.push({ kind: sign === undefined ? 'word' : 'sign', text: found, position });
    position += found?.length ?? 1;
  }
  return tokens;
}

/** A backslash takes the next character literally. */
function readQuoted(text: string, start: number, closing: string): { value: string; end: number } {
  let value = '';
  for (let at = start + 1; at < text.length; at++) {
    if (text[at] === closing) return { value, end: at + 1 };
    value += text.charAt(text[at] === '\\' ? ++at : at);
  }
  throw new FilterError(`the quote is not closed; add ${closing} after the value`, start);
}
