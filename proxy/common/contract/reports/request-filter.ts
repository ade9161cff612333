// Parses the filter expression of a live sample. The operator uses it to report mistakes, and proxies to build the matcher.
//
//   expression = all { "or" all }         all = one { "and" one }
//   one        = "not" one | "(" expression ")" | field operator value | field "in" "(" value { "," value } ")"
//
// It can only name what a sample shows, so it cannot be used to guess a hidden value. It has wildcards instead of regular
// expressions, because it runs for each request on the threads that serve traffic.

import { parseDuration } from '#proxy/common/primitives/schema/duration.ts';
import { CidrError, CidrSet } from '#proxy/common/primitives/net/ip.ts';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { filterFields, type FilterField } from '../filter-fields.ts';
import { FilterError, tokensOf, type Token } from '../filter-tokens.ts';
import { shownRequestHeaders } from './seen-requests.ts';

type FieldOf<Type> = { [F in FilterField]: (typeof filterFields)[F]['type'] extends Type ? F : never }[FilterField];
export type TextField = FieldOf<'text'>;
export type NumberField = FieldOf<'status' | 'duration' | 'count' | 'size'>;

const comparisons = ['==', '<', '<=', '>', '>='] as const;
export type Comparison = (typeof comparisons)[number];

export type RequestFilter =
  | { readonly kind: 'and' | 'or'; readonly parts: readonly RequestFilter[] }
  | { readonly kind: 'not'; readonly part: RequestFilter }
  /** `pieces` are the lower-case texts around the wildcards. `header` is '' for other fields. */
  | { readonly kind: 'text'; readonly field: TextField; readonly header: string; readonly pieces: readonly string[] }
  | { readonly kind: 'number'; readonly field: NumberField; readonly operator: Comparison; readonly value: number }
  | { readonly kind: 'client'; readonly network: CidrSet };

export const maxFilterLength = 1_000;
export const maxComparisons = 32;
const maxDepth = 16;

const fieldNames = Object.keys(filterFields) as FilterField[];
const spellings: ReadonlyMap<string, string> = new Map([
  ['&&', 'and'],
  ['||', 'or'],
  ['!', 'not'],
  ['=', '=='],
  ['===', '=='],
  ['!==', '!='],
]);

/** Throws FilterError. An empty expression matches every request. */
export function parseFilter(text: string): RequestFilter {
  if (text.length > maxFilterLength) {
    throw new FilterError(`the filter has ${text.length} characters; use at most ${maxFilterLength}`, maxFilterLength);
  }
  const tokens = tokensOf(text);
  return tokens.length === 0 ? { kind: 'and', parts: [] } : new Parser(tokens, text.length).whole();
}

interface Subject {
  readonly field: FilterField;
  readonly header: string;
}

class Parser {
  private readonly tokens: readonly Token[];
  private readonly end: Token;
  private at = 0;
  private comparisons = 0;

  constructor(tokens: readonly Token[], length: number) {
    this.tokens = tokens;
    this.end = { kind: 'end', text: '', position: length };
  }

  whole(): RequestFilter {
    const filter = this.any(0);
    const rest = this.next();
    if (rest.kind !== 'end') throw unexpected(rest, '`and` or `or`; put a value with spaces or signs in quotes');
    return filter;
  }

  private any(depth: number): RequestFilter {
    return this.list('or', 'or', () => this.list('and', 'and', () => this.one(depth)));
  }

  private list(kind: 'and' | 'or', separator: string, read: () => RequestFilter): RequestFilter {
    const first = read();
    const parts = [first];
    while (this.takes(separator)) parts.push(read());
    return parts.length === 1 ? first : { kind, parts };
  }

  private one(depth: number): RequestFilter {
    if (depth > maxDepth) {
      throw new FilterError(`the filter is nested too deeply; use at most ${maxDepth} levels`, this.next().position);
    }
    if (this.takes('not')) return { kind: 'not', part: this.one(depth + 1) };
    if (!this.takes('(')) return this.condition(subjectOf(this.next()));
    const inner = this.any(depth + 1);
    this.expect(')', '`and`, `or` or `)`');
    return inner;
  }

  private condition(subject: Subject): RequestFilter {
    if (this.takes('not')) {
      const operator = this.next();
      if (!['in', 'contains'].includes(keywordOf(operator))) throw unexpected(operator, '`in` or `contains`');
      return { kind: 'not', part: this.operation(subject, operator) };
    }
    return this.operation(subject, this.next());
  }

  private operation(subject: Subject, token: Token): RequestFilter {
    const operator = keywordOf(token);
    const { type, example } = filterFields[subject.field];
    const others = type === 'text' ? ['contains'] : type === 'address' ? [] : comparisons.slice(1);
    const known = ['==', '!=', ...others, 'in'];
    if (!known.includes(operator)) {
      const hint = /~|^matches$/.test(operator) ? '. There are no regular expressions; `*` matches any text' : '';
      throw unexpected(token, `one of ${known.join(' ')}, as in \`${example}\`${hint}`);
    }
    if (operator === '!=') return { kind: 'not', part: this.value(subject, '==') };
    if (operator !== 'in') return this.value(subject, operator);
    this.expect('(', `a list such as \`(a, b)\``);
    const values = this.list('or', ',', () => this.value(subject, '=='));
    this.expect(')', '`,` or `)`');
    return values;
  }

  private value(subject: Subject, operator: string): RequestFilter {
    const token = this.next();
    if (token.kind !== 'word' && token.kind !== 'quoted') throw badValue(subject.field, token);
    if (++this.comparisons > maxComparisons) {
      throw new FilterError(`the filter has too many values; use at most ${maxComparisons}`, token.position);
    }
    const { field, header } = subject;
    if (field === 'client') return networkOf(token);
    if (isText(field)) return { kind: 'text', field, header, pieces: piecesOf(field, token, operator === 'contains') };
    return numberOf(field, comparisons.find((one) => one === operator) ?? '==', token);
  }

  private next(): Token {
    return this.tokens[this.at++] ?? this.end;
  }

  private takes(keyword: string): boolean {
    const found = keywordOf(this.tokens[this.at] ?? this.end) === keyword;
    if (found) this.at++;
    return found;
  }

  private expect(keyword: string, expected: string): void {
    if (!this.takes(keyword)) throw unexpected(this.next(), expected);
  }
}

function keywordOf({ kind, text }: Token): string {
  return kind === 'quoted' ? '' : (spellings.get(text) ?? text.toLowerCase());
}

function subjectOf(token: Token): Subject {
  const name = token.text.toLowerCase();
  if (token.kind !== 'word') throw unexpected(token, 'a field, as in `status >= 500`');
  const [, header] = /^headers?\.(.*)$/.exec(name) ?? [];
  if (header !== undefined) {
    if (shownRequestHeaders.some((shown) => shown === header)) return { field: 'header.NAME', header };
    const message = `samples do not show the header ${quoted(header)}; use one of ${shownRequestHeaders.join(', ')}`;
    throw new FilterError(message, token.position);
  }
  const field = fieldNames.find((known) => known.toLowerCase() === name);
  if (field !== undefined) return { field, header: '' };
  if (/^(query|cookie|body)/.test(name)) throw hidden(token);
  const meant = name.startsWith('/') ? 'path' : /^\d/.test(name) ? 'status' : nearest(name, fieldNames);
  const similar = fieldNames.find((known) => known === meant);
  const hint =
    similar === undefined ? `use one of ${fieldNames.join(', ')}` : `try \`${filterFields[similar].example}\``;
  throw new FilterError(`${quoted(token.text)} is not a field; ${hint}`, token.position);
}

function isText(field: FilterField): field is TextField {
  return filterFields[field].type === 'text';
}

function piecesOf(field: TextField, token: Token, anywhere: boolean): string[] {
  if (field === 'path' && token.text.includes('?')) throw hidden(token);
  const text = field === 'host' ? withoutPort(token.text) : token.text;
  const pieces = (anywhere ? `*${text}*` : text).split(/\*+/);
  return pieces.map((piece) => (field === 'path' ? unescaped(piece) : piece).toLowerCase());
}

export function withoutPort(host: string): string {
  return host.replace(/:\d+$/, '');
}

/** Decodes runs of percent escapes, and keeps those that are not UTF-8. */
export function unescaped(path: string): string {
  if (!path.includes('%')) return path;
  return path.replace(/(?:%[\da-f]{2})+/gi, (run) => {
    const text = Buffer.from(run.replaceAll('%', ''), 'hex').toString();
    return text.includes('\ufffd') ? run : text;
  });
}

function networkOf(token: Token): RequestFilter {
  try {
    return { kind: 'client', network: new CidrSet([token.text]) };
  } catch (error) {
    throw error instanceof CidrError ? badValue('client', token) : error;
  }
}

function numberOf(field: NumberField, operator: Comparison, token: Token): RequestFilter {
  const text = token.text.toLowerCase();
  const compare = (how: Comparison, value: number): RequestFilter => ({ kind: 'number', field, operator: how, value });
  if (field === 'status' && /^[1-5]xx$/.test(text)) {
    const first = Number(text.charAt(0)) * 100;
    if (operator === '==') return { kind: 'and', parts: [compare('>=', first), compare('<', first + 100)] };
    return compare(operator, operator === '>' || operator === '<=' ? first + 99 : first);
  }
  const value = amountOf(filterFields[field].type, text);
  if (value === null) throw badValue(field, token);
  return compare(operator, value);
}

function amountOf(type: string, text: string): number | null {
  if (type === 'duration') {
    // parseDuration() rounds to whole milliseconds, and many requests take less than one.
    const [, amount, unit] = /^(\d+(?:\.\d+)?)(ms|us|µs)$/.exec(text) ?? [];
    return amount === undefined ? parseDuration(text) : Number(amount) / (unit === 'ms' ? 1 : 1000);
  }
  if (type !== 'size') return /^\d+$/.test(text) ? Number(text) : null;
  const [, amount, prefix, binary] = /^(\d+(?:\.\d+)?)(?:([kmg])(i)?)?b?$/.exec(text) ?? [];
  if (amount === undefined) return null;
  return Number(amount) * (binary === undefined ? 1000 : 1024) ** ' kmg'.indexOf(prefix ?? ' ');
}

function badValue(field: FilterField, token: Token): FilterError {
  return unexpected(token, `a value as in \`${filterFields[field].example}\``);
}

function hidden({ position }: Token): FilterError {
  return new FilterError('samples do not show queries, cookies or bodies; filter by `path` or another field', position);
}

function unexpected({ kind, text, position }: Token, expected: string): FilterError {
  const found = kind === 'end' ? 'the filter ends too early' : `found ${quoted(text)}`;
  return new FilterError(`${found}; expected ${expected}`, position);
}

function quoted(text: string): string {
  return JSON.stringify(text.slice(0, 60));
}
