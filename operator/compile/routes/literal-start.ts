// Works out which requests a path was meant for, if it cannot be served as written: those that begin with its literal start.

import { decodeEscapes } from '#proxy/common/primitives/paths/decoded-path.ts';
import { normalPath } from '#proxy/common/primitives/paths/normal-path.ts';
import { hasOperators, isPathPattern } from '#proxy/common/primitives/paths/path-patterns.ts';
import { certainStart, type PathText, plainText, segmentTexts } from './path-texts.ts';

export interface MeantPaths {
  readonly texts: readonly PathText[];
  /** Where the longest path wins: the length that the path counts as. */
  readonly length: number;
}

/** Whether a field that takes plain text has a pattern or lacks its leading slash, so that it misses its requests. */
export function missesRequests(path: string): boolean {
  // Tools such as Flux replace `${NAME}` after a manifest has been validated.
  const filledIn = path.replaceAll(/\$\{\w+\}/g, '/');
  return filledIn !== '' && (!filledIn.startsWith('/') || isPathPattern(filledIn));
}

/** The marks of an expression in nginx and in RE2. */
const expressionStart = /^(?:~\*? ?)?(?:\(\?i\))?\^?/;
const parameterStart = /\{[a-z_]|(?<=\/)[:<]/i;
/** What follows a whole segment, as in `/admin(/|$)(.*)`, `/admin?page=1` or `/admin`. */
const segmentEnd = /^(?:\((?:\?:)?[/$]|\/\?|\$|\?\w+=|#|$)/;
/** A rest that stands for anything, such as `*`, `(.*)` or `{id}`. */
const anyRest = /^(?:\W*|\{\w+\}|:\w+|<\w+>)$/;

export function meantPaths(written: string, isExpression = false): MeantPaths {
  const paths = written.split(/, ?(?=\/)/).map((path) => path.trim());
  return {
    texts: paths.flatMap(alternativesOf).flatMap((path) => ofOnePath(path, isExpression).texts),
    length: Math.max(...paths.map((path) => ofOnePath(path, isExpression).length)),
  };
}

/** A first group of literal alternatives that cannot be left out. The limits keep the closing expression short. */
const alternatives =
  /^([\^\w/-]{0,64})\((?:\?:)?([\w/-]{1,32}(?:\|[\w/-]{1,32}){1,11})\)(?![?*{])([^|]*|\(\/\|\$\)[^|]*)$/;

/** `/admin` and `/metrics` for `/(admin|metrics)`, whose literal start would be the whole site. */
function alternativesOf(path: string): string[] {
  const [, head, group, rest] = alternatives.exec(path) ?? [];
  return group?.split('|').map((one) => `${head}${one}${rest}`) ?? [path];
}

function ofOnePath(written: string, isExpression: boolean): MeantPaths {
  const bare = written.replace(expressionStart, '');
  const path = /^\w/.test(bare) ? `/${bare}` : bare;
  const [head = ''] = path.split(parameterStart, 1);
  const literal = isExpression || hasOperators(head) ? certainStart(head) : head.replace(/[*?#].*/s, '');
  const rest = path.slice(literal.length);
  const start = normalPath(decodeEscapes(Buffer.from(literal).toString('latin1'))) || '/';
  return {
    texts: segmentEnd.test(rest) ? segmentTexts(start) : [plainText('prefix', start)],
    length: anyRest.test(rest) ? start.length : path.length,
  };
}
