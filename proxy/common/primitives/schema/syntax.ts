// Declarations for `.meta()` of a text field, which find a syntax that other fields or other gateways have and this field
// lacks. operator/resources/validation/field-warnings.ts turns them into warnings. Each pattern is narrow, because a
// warning about text that is meant literally cannot be turned off. `${UPPER_CASE}` is left alone, since tools such as
// Flux fill it in after a manifest has been validated.

import type { Mapping } from '../mapping.ts';
import { expressionOf, isPathPattern, prefixBeforeStar } from '../paths/path-patterns.ts';

export interface ForeignSyntax {
  /** The part of the text that does not work. */
  readonly found: string;
  /** What happens instead, and the remedy. The warning reads "FIELD has FOUND, which EFFECT". */
  readonly effect: string;
}

/** Is called for each text of the field. `written` is the mapping around the field. */
export type SyntaxCheck = (text: string, written: Mapping) => ForeignSyntax | null;

/** Declares that a match of one of `patterns` is a syntax that the field does not support. */
export function lacks(patterns: readonly RegExp[], effect: string): { syntax: SyntaxCheck } {
  return {
    syntax(text) {
      for (const pattern of patterns) {
        const found = pattern.exec(text)?.[0];
        if (found !== undefined) return { found, effect };
      }
      return null;
    },
  };
}

/** Reports the first of several declarations that finds something. */
export function firstOf(...all: readonly { syntax: SyntaxCheck }[]): { syntax: SyntaxCheck } {
  return { syntax: (text, written) => all.map(({ syntax }) => syntax(text, written)).find(Boolean) ?? null };
}

const template = /\{\{[^{}]{1,200}\}\}/;
/** A body may hold the templates of a browser's framework, so only the fields of our own templates count there. */
const ownTemplate = /\{\{[^{}]{0,80}(?<![\w)\]])\.(?:claims|params|data|req|requests|resp|responses)\.[^{}]{1,120}\}\}/;
/** The variables of nginx. Other names may be literal, as `$metadata` and `$filter` are in OData. */
export const variable =
  /\$\{?(?:host|uri|args|scheme|msec|is_args|query_string|req_id|(?:arg|binary|content|cookie|http|jwt|proxy|remote|request|sent|server|ssl|time|upstream)_\w{1,80})\b\}?/;
/** `$1` in a header, but not a price or a password hash. */
const groupInHeader = /^\$[12]$|[/=]\$[1-9](?![\w$.,])/;
export const groupInPath = /\$[1-9]|\$\{[a-z\d]\w{0,80}\}/;

const ofOtherGateways = [
  // Kong: `$(headers.host)`.
  /\$\([a-z_][^()]{0,120}\)/,
  // Spring: `${app.name}`, and `$\{segment}` in a rewrite.
  /\$\{[a-z][\w-]{0,80}\.[^{}]{1,120}\}|\$\\\{\w{1,80}\}/,
  // Envoy: `%REQ(x-id)%`, `%START_TIME%`. HAProxy: `%[src]`.
  /%[A-Z]{3}[A-Z_]{0,60}(?:\([^()]{0,120}\)|_[A-Z]{2,20})%|%\[[a-z][^\]]{0,120}\]/,
  // Spring, KrakenD and Caddy: `{id}`, `{JWT.sub}`. A `Link` may hold a URI template, `{SHA}` begins a hash,
  // and GraphQL nests braces.
  /\{(?<!(?:\$|\{[^}]{0,200})\{)[A-Za-z_][\w.]{0,80}\}(?![\w}]|.{0,200}\brel=|[^\s<]{0,200}>)/,
];
/** A path parameter as in Express: `/users/:id`. */
export const parameter = /(?<=\/):[a-z_]\w*(?=\/|$)/i;

/** For a header value or other short text that the gateway sends unchanged. */
export function literalText(remedy: string) {
  return firstOf(
    lacks([/\{vault:\/\/[^{}]{1,120}\}/], 'is sent as it is; take a credential from a Secret with `valueFrom`'),
    lacks([template, variable, groupInHeader, ...ofOtherGateways], `is sent as it is; ${remedy}`),
  );
}

/** For a body that the gateway sends unchanged. */
export function literalBody(remedy: string) {
  const effect = `is sent as it is; ${remedy}`;
  const [inAny, inLine] = [lacks([ownTemplate], effect), lacks([ownTemplate, variable], effect)];
  // Scripts, which have several lines, and GraphQL queries have `$variables` of their own.
  const code = /\n|\b(?:query|mutation)\b/;
  const syntax: SyntaxCheck = (text, written) => (code.test(text.trim()) ? inAny : inLine).syntax(text, written);
  return { syntax };
}

/** For a URL or a path that the gateway sends. */
export function literalUrl(remedy: string) {
  const patterns = [template, variable, groupInPath, ...ofOtherGateways, parameter, /(?<=\/)\*+$/];
  return lacks(patterns, `is sent as it is; ${remedy}`);
}

/** For a new path, which can hold neither a query nor a host. */
export const withoutQuery = firstOf(
  lacks([/\?/], 'is escaped and stays in the path; change the query with a Rewriter'),
  lacks([/^https?:\/\//], 'becomes part of the path; write only a path, and select the host with a pool or a redirect'),
);

/** For the replacement of a regular expression. */
export const onlyGroups = lacks(
  [template, ...ofOtherGateways, /\\[1-9]/, parameter],
  'is sent as it is; insert a group of the expression as `$1` or `${name}`',
);

const asVariable = 'is not replaced; this field takes variables, such as `$http_x_user`';
/** For text in which only `$variables` are replaced. */
export const onlyVariables = lacks([template, ...ofOtherGateways], asVariable);
export const onlyVariablesInBody = lacks([ownTemplate], asVariable);

const outsideActions = lacks(
  [variable, ...ofOtherGateways, parameter],
  'is sent as it is; this field is a template, so write an action such as `{{ .params.id }}`',
);
/** For a template. Only the text outside its actions is checked. */
export const onlyTemplates: { syntax: SyntaxCheck } = {
  syntax: (text, written) => outsideActions.syntax(text.replaceAll(/\{\{.*?(?:\}\}|$)/gs, ''), written),
};

/** For a parameter of a query or form, in which APIs select nested fields as `picture{url}`. */
export const onlyTemplatesInParameter: { syntax: SyntaxCheck } = {
  syntax: (text, written) => onlyTemplates.syntax(text.replaceAll(/(?<=\w)\{\w+\}/g, ''), written),
};

/** For the name of a header, cookie or query parameter. */
export const plainName = firstOf(
  lacks([template, variable, ...ofOtherGateways], 'is taken as the name itself; write only a name, such as `X-User`'),
  lacks([/\*/], 'is no wildcard here; write each name in full'),
);

/** For a claim, or a field of a JSON body. */
export const dottedName = lacks(
  [template, variable, ...ofOtherGateways, /^\$?\.|\[[*\d]*\]|(?<=^|\.)\*(?=\.|$)/],
  'is taken as part of a name; write only names and dots, as in `user.id`',
);

/** For accepted values that may have a literal star, as the scope `orders:*` does. */
export function literalValue(remedy: string) {
  return lacks([/^~[*^]|^\^(?=.+\$$)|^\.[*+]|^\*(?=@)|(?<= )\.?\*$/], `is compared as plain text; ${remedy}`);
}

/** For a condition on a header. A star beside a slash belongs to a media type. */
export function literalCondition(remedy: string) {
  return firstOf(literalValue(remedy), lacks([/^\^|(?<![/:])\*$|^\*(?!\/)/], `is compared as plain text; ${remedy}`));
}

interface PathFields {
  /** What to write before a prefix, such as `pathPrefix`. */
  readonly prefix: string;
  /** The field for a regular expression, if there is one. */
  readonly regexp?: string;
  readonly isExact?: boolean;
}

/** For a path with which requests are compared. */
export function literalPath({ prefix, regexp, isExact = false }: PathFields): { syntax: SyntaxCheck } {
  const remedyFor = (path: string): string => {
    const start = prefixBeforeStar(path);
    if (start !== null) return `use \`${prefix}: ${start}\``;
    if (/\?\w+=/.test(path)) return 'the query is no part of the path, so test it with a condition of its own';
    if (regexp === undefined || path.includes(',/')) return 'write each path in full, in an entry of its own';
    const expression = expressionOf(path, isExact);
    return `use \`${regexp}${expression === null ? '' : `: ${expression}`}\``;
  };
  return {
    syntax(found) {
      const path = found.replaceAll(/\$\{\w+\}/g, '/');
      // `OPTIONS *` is a request.
      if (path === '' || (path === '*' && isExact)) return null;
      if (isPathPattern(path)) return { found, effect: `is compared as plain text; ${remedyFor(found)}` };
      return path.startsWith('/') ? null : { found, effect: 'matches no path; write a path that begins with `/`' };
    },
  };
}

/** For a regular expression, which takes neither nginx's `~` nor path parameters. */
export const plainRegexp = firstOf(
  lacks(
    [/^~\*?(?=[ ^/])|^\/(?=\^)/],
    'is matched as ordinary text; write the bare expression, with `(?i)` to ignore case',
  ),
  lacks(
    [/(?<=\/)\{[a-z_]\w*\}|(?<=\w\/)\*(?=\/)/i, parameter],
    'matches no arbitrary segment; write `(?P<name>[^/]+)`',
  ),
);
