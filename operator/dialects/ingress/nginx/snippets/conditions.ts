// Conditions of `if` and `location`, and their regular expressions.

import { compile, quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { literal, type Condition } from '#proxy/filters/schemas.ts';
import type { Step } from '../annotations/origins.ts';
import { fromPcre, regexpProblem } from '../annotations/values.ts';
import { assign, type Location, state } from './model.ts';
import type { Directive } from './parser.ts';
import type { Reader } from './reader.ts';

export function ifConditions(reader: Reader, directive: Directive): Condition[] {
  const [written = '', operator, operand, ...rest] = withoutParentheses(directive.args);
  // No files are served, so none exists.
  if (/^!?-[fdex]$/.test(written)) return [{ value: written.startsWith('!') ? '1' : '0' }];
  const isComparison = operand !== undefined && /^!?(=|~\*?)$/.test(operator ?? '') && rest.length === 0;
  if (!/^\$\w+$/.test(written) || (operator !== undefined && !isComparison)) {
    return reader.invalid(directive, 'has no valid condition; expected one such as `($host = example.com)`');
  }
  reader.knows(directive, written);
  // Otherwise a client could choose the port with its Host header.
  const value = isPort(written) ? state('port') : written;
  if (value.toLowerCase() === '$http_x_forwarded_for') {
    reader.differs(directive, 'sees `X-Forwarded-For` as the gateway sends it on; test `$remote_addr` instead');
  }
  if (operator === undefined || operand === undefined) return [{ value }];
  const not = operator.startsWith('!') ? { not: true } : {};
  if (operator.endsWith('=')) return reader.knows(directive, operand) ? [{ value, equals: operand, ...not }] : [];
  return matching(reader, directive, { value, matches: (operator.endsWith('*') ? '(?i)' : '') + operand, ...not });
}

function isPort(text: string): boolean {
  return /\$(server|pass|pass_server)_port\b/i.test(text);
}

/** ingress-nginx listens on 80 and 443. */
export function portSteps(all: readonly Directive[]): Step[] {
  if (!all.some(({ name, args }) => name === 'if' && args.some(isPort))) return [];
  return [{ do: [assign('port', '80')] }, { when: [{ value: '$ssl_protocol' }], do: [assign('port', '443')] }];
}

function withoutParentheses(args: readonly string[]): string[] {
  const [first = '', ...others] = args;
  const words = first === '(' ? others : [first.slice(1), ...others];
  const last = words.pop() ?? '';
  if (!first.startsWith('(') || !last.endsWith(')')) return [];
  return last === ')' ? words : [...words, last.slice(0, -1)];
}

export function locationMatch(reader: Reader, directive: Directive): Pick<Location, 'modifier' | 'path' | 'when'> {
  const { args } = directive;
  const [modifier = '', path = ''] =
    args.length === 2 ? args : (/^(=|~\*?|)(.*)$/s.exec(args[0] ?? '')?.slice(1) ?? []);
  if (modifier === '=') return { modifier, path, when: [isPath(path)] };
  if (modifier === '' || modifier === '^~') return { modifier, path, when: [hasPrefix(path)] };
  if (!/^~\*?$/.test(modifier)) reader.invalid(directive, 'has no valid modifier; expected `=`, `^~`, `~` or `~*`');
  const matches = (modifier === '~*' ? '(?i)' : '') + path;
  return { modifier: '~', path, when: matching(reader, directive, { value: '$uri', matches }) };
}

export function isPath(path: string): Condition {
  return { value: '$uri', equals: literal(path) };
}

export function hasPrefix(path: string): Condition {
  return { value: '$uri', matches: `^${quoteRegexp(path)}` };
}

/** The last of the conditions provides the groups. */
export function matching(reader: Reader, directive: Directive, written: Condition): Condition[] {
  const condition = { ...written, matches: fromPcre(written.matches ?? '') };
  const problem = regexpProblem(condition.matches);
  if (problem === '') return [condition];
  const split = condition.not === true ? null : withoutLookAhead(condition);
  return split ?? reader.unsupported(directive, `has an expression that ${problem}; write it in RE2 syntax`);
}

/** A look-ahead at a fixed position, as in `^/(?!api)(.*)`, is the same as two conditions. */
function withoutLookAhead({ value = '', matches = '' }: Condition): Condition[] | null {
  const [, start, sign, rest = ''] =
    /^((?:\(\?i\))?\^(?:[\w/.-]|\\\W){0,256})\(\?([!=])(.{1,4096})$/s.exec(matches) ?? [];
  let depth = 1;
  let end = -1;
  for (const { 0: piece, index } of rest.matchAll(/\\.|\[\^?\]?(?:\\.|[^\]\\])*\]|[()|]/g)) {
    if (piece === '|' && depth === 0) return null;
    depth += Number(piece === '(') - Number(piece === ')');
    if (depth === 0 && end === -1) end = index;
  }
  const ahead = `${start}(?:${rest.slice(0, end)})`;
  const after = rest.slice(end + 1);
  if (end === -1 || regexpProblem(ahead) !== '' || regexpProblem(after) !== '') return null;
  const { groupCount } = compile(ahead);
  if (sign === '=' && groupCount > 0) return null;
  return [
    { value, matches: ahead, not: sign === '!' },
    { value, matches: `${start}${'()'.repeat(groupCount)}${after}` },
  ];
}
