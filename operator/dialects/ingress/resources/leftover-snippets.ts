// Judges a snippet of nginx that has no effect where it is written. Its route is closed if the snippet kept anybody out.

import { allDirectives, type Directive, parseSnippet } from '../nginx/snippets/parser.ts';

/** The directives by which a snippet can refuse a request. */
const refusing =
  /(?:^|[;{}])\s*(?:deny|internal|return|include|(?:auth|limit|ssl)_\w+|\w+_by_lua\w*|modsecurity\w*)\b/m;
/** Those among them that only set TLS versions and ciphers, or a speed. */
const harmless = /^(?:ssl_(?:protocols|ciphers|prefer_server_ciphers)|limit_rate(?:_after)?)$/;
/** A fixed text, an empty response as for preflights, and redirects for good. A redirect to a login page is a temporary one. */
const harmlessStatuses: ReadonlySet<string> = new Set(['200', '204', '301', '308']);
/** The variables that describe the URL, and so say nothing about the client. */
const ofUrl = /^\$(?:host|http_host|server_name|server_port|scheme|https|uri|request_uri)$/;

export function mayRefuse(snippet: string): boolean {
  if (!refusing.test(snippet)) return false;
  const parsed = parseSnippet(snippet, '');
  if (!Array.isArray(parsed)) return true;
  const directives = allDirectives(parsed);
  const judgesClient = directives.some(testsClient);
  return directives.some(({ name, args: [status = ''] }) =>
    name === 'return' ? judgesClient || !harmlessStatuses.has(status) : refusing.test(name) && !harmless.test(name),
  );
}

function testsClient({ name, args }: Directive): boolean {
  const condition = args.join(' ');
  if (name !== 'if' || /^\( ?\$request_method = OPTIONS ?\)$/.test(condition)) return false;
  return (condition.match(/\$\{?\w+/g) ?? []).some((variable) => !ofUrl.test(variable));
}
