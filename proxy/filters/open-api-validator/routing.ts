// Finds the operation for a path, or lets the path pass because it is in `passPaths`. A path is refused if a server
// could take it for another operation, because the checks of that operation would be bypassed.
//
// `passPaths` and parameters with slashes accept paths that the document does not spell out. Such a path must not match
// another operation even on servers that ignore letter case or a trailing slash, as Express and ASP.NET do.

import { decodeConfigured } from '#proxy/common/primitives/paths/decoded-path.ts';
import type { OperationRules } from '#proxy/common/contract/api-rules.ts';
import { isAmbiguous, readingsOf } from '#proxy/common/primitives/paths/path-readings.ts';
import { hasParentSegment } from '#proxy/common/primitives/paths/path-rewrite.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Validation } from './json-schema/validation.ts';
import { encoded, type Match, Operations } from './operations.ts';
import type { Problem } from './problem.ts';

const notFound: Problem = { status: 404, detail: 'the API has no such path' };
const unclear: Problem = { status: 400, detail: 'servers can read this path as that of another operation' };

export class Routing {
  private readonly rules: readonly OperationRules[];
  private readonly operations: Operations;
  private readonly passPaths: readonly string[];
  /** The operations with their paths in looseForm(). They are built on first use, because few documents need them. */
  private loose: Operations | undefined;

  constructor(rules: readonly OperationRules[], passPaths: readonly string[]) {
    this.rules = rules;
    this.operations = new Operations(rules);
    this.passPaths = passPaths.map(decodeConfigured);
  }

  /** Returns null if the path passes without an operation. `path` is still percent-encoded. */
  find(method: string, path: string, validation: Validation): Match | Problem | null {
    const { matches, allowed } = this.operations.find(method, path, validation);
    const [match] = matches;
    if (match === undefined) {
      if (allowed.length === 0) return this.passes(method, path, validation) ? null : notFound;
      const methods = [...new Set(allowed)].join(', ');
      return { status: 405, detail: `this path takes ${methods}`, header: ['Allow', methods] };
    }
    const { operation } = match;
    const isMultiSegment = operation.multiSegment !== undefined;
    if (matches.length === 1 && !isMultiSegment && !isAmbiguous(path)) return match;
    if (hasParentSegment(path) || hasRival(match, matches)) return unclear;
    // A parameter may contain an escaped slash, unless a server that decodes the path before routing would reach
    // another operation.
    const isClear = readingsOf(path).every((reading) => {
      const exact = isAmbiguous(path) ? this.operations.find(method, encoded(reading), validation).matches : matches;
      if ((exact[0] ?? match).operation !== operation || hasRival(match, exact)) return false;
      const loose = isMultiSegment ? this.findLoosely(method, reading, validation).matches : [];
      return !needsOtherLogin(loose[0] ?? match, match) && !hasRival(match, loose);
    });
    return isClear ? match : unclear;
  }

  private passes(method: string, path: string, validation: Validation): boolean {
    if (this.passPaths.length === 0 || hasParentSegment(path)) return false;
    return readingsOf(path).every((reading) => {
      if (!this.passPaths.some((one) => (one.endsWith('*') ? reading.startsWith(one.slice(0, -1)) : reading === one)))
        return false;
      const { matches, allowed } = this.findLoosely(method, reading, validation);
      return matches.length + allowed.length === 0;
    });
  }

  private findLoosely(method: string, reading: string, validation: Validation): ReturnType<Operations['find']> {
    // If two operations have the same loose path, the first one wins, so protected operations are sorted to the front.
    this.loose ??= new Operations(this.rules.toSorted((a, b) => b.security.length - a.security.length).map(loosened));
    return this.loose.find(method, encoded(looseForm(reading)), validation);
  }
}

/**
 * Whether another match has other security requirements and a more specific last segment than the best match, as
 * `/{path}/acl` has compared with `/files/{path}`. Servers differ in which of the two they choose.
 */
function hasRival(best: Match, matches: readonly Match[]): boolean {
  return matches.some(
    (other) => needsOtherLogin(other, best) && Number(other.ranks.at(-1)) > Math.max(0, Number(best.ranks.at(-1))),
  );
}

function needsOtherLogin({ operation: { security } }: Match, chosen: Match): boolean {
  return security.length > 0 && !sameValue(security, chosen.operation.security);
}

function looseForm(path: string): string {
  return path.toLowerCase().replace(/(?<=.)\/$/, '');
}

function loosened({ multiSegment, ...operation }: OperationRules): OperationRules {
  const paths = operation.paths.map(looseForm);
  if (multiSegment === undefined) return { ...operation, paths };
  const { name, pattern } = multiSegment;
  return {
    ...operation,
    paths,
    multiSegment: { name: name.toLowerCase(), ...(pattern !== undefined && { pattern: `(?i:${pattern})` }) },
  };
}
