// Parses nginx's configuration syntax in one pass. It knows no directive. Braces must balance, so a snippet cannot close the
// block that it is in.

export interface Directive {
  /** The snippet that contains the directive. */
  readonly source: string;
  readonly line: number;
  readonly name: string;
  readonly args: readonly string[];
  /** Null if it ends with a semicolon. */
  readonly block: readonly Directive[] | null;
}

export interface SyntaxFault {
  readonly line: number;
  readonly problem: string;
}

/** The length limit matches Kubernetes' limit on all annotations of an object. */
export const snippetLimits = {
  length: 256 * 1024,
  directives: 4096,
  depth: 8,
  locations: 256,
  copiedWords: 262_144,
  backends: 32,
} as const;

export function parseSnippet(text: string, source: string): Directive[] | SyntaxFault {
  const { length, directives, depth } = snippetLimits;
  if (text.length > length) return { line: 1, problem: `the snippet has more than ${length} characters; shorten it` };
  const top: Directive[] = [];
  const open: { readonly line: number; readonly block: Directive[] }[] = [];
  let words: Token[] = [];
  let count = 0;
  for (const token of tokensOf(text)) {
    if ('problem' in token) return token;
    if (token.isWord) {
      words.push(token);
      continue;
    }
    const [first, ...rest] = words;
    if (first === undefined) {
      if (token.text === '}' && open.pop() !== undefined) continue;
      return { line: token.line, problem: `\`${token.text}\` is not expected here; remove it` };
    }
    if (token.text === '}') break;
    const { line, text: name } = first;
    // The block is in another language, so its end cannot be found.
    if (/^\w{1,40}_by_lua_block$/.test(name)) return { line, problem: `\`${name}\` needs Lua; use a custom filter` };
    const block = token.text === '{' ? [] : null;
    (open.at(-1)?.block ?? top).push({ source, line, name, args: rest.map((word) => word.text), block });
    words = [];
    if (block !== null) open.push({ line, block });
    if (open.length > depth) return { line, problem: `more than ${depth} blocks are nested; flatten them` };
    if (++count > directives) return { line, problem: `there are more than ${directives} directives; remove some` };
  }
  if (words[0] !== undefined) return { line: words[0].line, problem: 'the directive does not end; add `;`' };
  return open[0] === undefined ? top : { line: open[0].line, problem: 'the block does not end; add `}`' };
}

/** Includes directives inside blocks, in source order. */
export function allDirectives(directives: readonly Directive[]): Directive[] {
  return directives.flatMap((one) => [one, ...allDirectives(one.block ?? [])]);
}

interface Token {
  readonly line: number;
  readonly text: string;
  readonly isWord: boolean;
}

function* tokensOf(text: string): Generator<Token | SyntaxFault> {
  let line = 1;
  let at = text.startsWith('\uFEFF') ? 1 : 0;
  while (at < text.length) {
    const first = text.charAt(at);
    let end = at + 1;
    if (first === '#') end = text.indexOf('\n', at) + 1 || text.length;
    else if (';{}'.includes(first)) yield { line, text: first, isWord: false };
    else if (first === '"' || first === "'") {
      end = wordEnd(text, at + 1, first) + 1;
      if (end > text.length) yield { line, problem: `the quoted text does not end; add \`${first}\`` };
      if (!' \t\r\n;{)'.includes(text.charAt(end))) yield { line, problem: 'text follows a quote; add a space or `;`' };
      yield { line, text: unescaped(text.slice(at + 1, end - 1)), isWord: true };
    } else if (!' \t\r\n'.includes(first)) {
      // As in nginx, `}` and `#` inside a word are part of it.
      end = wordEnd(text, at, ' \t\r\n;{');
      yield { line, text: unescaped(text.slice(at, end)), isWord: true };
    }
    for (; at < end; at++) if (text[at] === '\n') line++;
  }
}

function wordEnd(text: string, from: number, stops: string): number {
  let at = from;
  while (at < text.length && !stops.includes(text.charAt(at))) {
    at += text[at] === '\\' || text.startsWith('${', at) ? 2 : 1;
  }
  return at;
}

const controls: Readonly<Record<string, string>> = { t: '\t', r: '\r', n: '\n' };

function unescaped(word: string): string {
  return word.replaceAll(/\\(["'\\trn])/g, (_, escaped: string) => controls[escaped] ?? escaped);
}
