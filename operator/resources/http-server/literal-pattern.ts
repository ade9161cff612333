// Warns about regular expressions in path and host fields that take plain text. Other gateways accept them there, but here
// no request would match. The message contains the correct setting.

import type { FieldPath, Finding } from '../validation/finding.ts';

/** Must not match valid URLs (`/Items(1)`, `/$metadata`, `/a+b`): only invalid characters and operators count. */
const inPaths = /[|^{}\\]|\[[^[\]]+\]|\.[*+]|\(\?|[)/]\?|\)[*+]|.\$$/;
/** Brackets around the whole host are an IPv6 address. */
const inHosts = /[|^${}\\()+?]|\[[^[\]:]+\]/;
/** Longer values are truncated, and the message suggests no replacement. */
const maxShownLength = 80;

/** For an Ingress, which does not support regular expressions. */
export function patternInIngress(path: string, at: FieldPath): Finding[] {
  if (!inPaths.test(path)) return [];
  const meant = path.length > maxShownLength ? null : plainPath(path);
  const instead =
    meant === null
      ? 'list the paths one by one, or use `pathRegexp` in an HTTPServer'
      : `use \`path: ${meant.path}\` with \`pathType: ${meant.type}\``;
  return [finding('path', path, instead, at)];
}

/** For an HTTPServer, which has separate fields for regular expressions. */
export function patternInServer(field: 'path' | 'pathPrefix' | 'host', text: string, at: FieldPath): Finding[] {
  if (!(field === 'host' ? inHosts : inPaths).test(text)) return [];
  const beside = field === 'host' ? 'hostRegexp' : 'pathRegexp';
  const expression = text.length > maxShownLength ? '' : `: ${expressionOf(text, field !== 'pathPrefix')}`;
  return [finding(field, text, `use \`${beside}${expression}\``, at)];
}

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

function expressionOf(text: string, whole: boolean): string {
  const pattern = text
    .replace(/^\^|\$$/g, '')
    // A path parameter, as in `/users/{id}`.
    .replaceAll(/\{[a-zA-Z_]\w*\}/g, '[^/]+');
  return `^${pattern}${whole || text.endsWith('$') ? '$' : ''}`;
}
