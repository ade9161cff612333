// Warns about regular expressions in path and host fields that take plain text. Other gateways accept them there, but here
// no request would match. The message contains the correct setting.

import {
  expressionOf,
  hasOperators,
  isPathPattern,
  maxShownLength,
} from '#proxy/common/primitives/paths/path-patterns.ts';
import { firstOf, lacks, literalPath } from '#proxy/common/primitives/schema/syntax.ts';
import { syntaxFindings } from '../validation/field-warnings.ts';
import type { FieldPath, Finding } from '../validation/finding.ts';

/** Brackets around the whole host are an IPv6 address. */
const inHosts = /[|^${}\\()+?]|\[[^[\]:]+\]/;

/** For an Ingress, which does not support regular expressions. */
export function patternInIngress(path: string, at: FieldPath): Finding[] {
  if (!isPathPattern(path)) return [];
  if (!hasOperators(path)) return syntaxFindings(literalPath({ prefix: 'pathType: Prefix, path' }), path, at);
  const meant = path.length > maxShownLength ? null : plainPath(path);
  const instead =
    meant === null
      ? 'list the paths one by one, or use `pathRegexp` in an HTTPServer'
      : `use \`path: ${meant.path}\` with \`pathType: ${meant.type}\``;
  return [finding('path', path, instead, at)];
}

/** For an HTTPServer, which has separate fields for regular expressions. */
export function patternInServer(field: 'path' | 'pathPrefix' | 'host', text: string, at: FieldPath): Finding[] {
  if (field !== 'host' && !isPathPattern(text)) return [];
  const regexp = field === 'host' ? 'hostRegexp' : 'pathRegexp';
  const isExact = field !== 'pathPrefix';
  if (!(field === 'host' ? inHosts.test(text) : hasOperators(text)))
    return syntaxFindings(
      field === 'host' ? plainHost : literalPath({ prefix: 'pathPrefix', regexp, isExact }),
      text,
      at,
    );
  const expression = expressionOf(text, isExact);
  return [finding(field, text, `use \`${regexp}${expression === null ? '' : `: ${expression}`}\``, at)];
}

/** The forms of nginx's `server_name`, and lists. */
const plainHost = firstOf(
  lacks([/^_$/], 'is compared as plain text; a rule without a host matches every host'),
  lacks([/^\./], 'is no wildcard; list the domain and `*.DOMAIN` in `hosts`'),
  lacks([/[,;]/], 'is compared as plain text; list each name in `hosts`'),
);

function finding(field: string, text: string, instead: string, at: FieldPath): Finding {
  const shown = JSON.stringify(text.slice(0, maxShownLength));
  const message = `\`${field}\` is ${shown}, which is compared as plain text, not as a regular expression; ${instead}`;
  return { code: 'LiteralPattern', path: at, message };
}

/** Converts `/api(/|$)(.*)` to a prefix path. Null if no single path is equivalent. */
function plainPath(pattern: string): { readonly path: string; readonly type: 'Exact' | 'Prefix' } | null {
  const [, text = '', rest = ''] = /^([^|^{}\\[\]()*+?$]*)(.*)$/s.exec(pattern) ?? [];
  if (!/^[()|/.*+?:$]*$/.test(rest)) return null;
  // The operator applies to the preceding character.
  const kept = /^[*+?]/.test(rest) ? text.slice(0, -1) : text;
  return { path: kept.replace(/\/$/, '') || '/', type: /^\??\$?$/.test(rest) ? 'Exact' : 'Prefix' };
}
