// Warns about the hosts, paths, rewrites and headers of an HTTPServer that use a syntax which they do not have. The
// schema cannot declare this, because the syntax depends on the server's `routerKind`.

import {
  firstOf,
  groupInPath,
  lacks,
  literalUrl,
  onlyGroups,
  parameter,
  variable,
  withoutQuery,
} from '#proxy/common/primitives/schema/syntax.ts';
import { isCredentialName } from '#proxy/common/primitives/text/credential-names.ts';
import { prefixBeforeStar } from '#proxy/common/primitives/paths/path-patterns.ts';
import { capturesIn, checkGroups } from '#proxy/filters/schemas.ts';
import { syntaxFindings } from '../validation/field-warnings.ts';
import type { Finding } from '../validation/finding.ts';
import type { HttpServerFields, RuleFields } from './http-server.ts';
import { patternInServer } from './literal-pattern.ts';
import { below } from './read-rules.ts';

type Path = RuleFields['paths'][number];

/** Caches the findings of each rule, with paths relative to the rule, because an edit usually changes only one rule. */
const checked = { radix: new WeakMap<RuleFields, Finding[]>(), ordered: new WeakMap<RuleFields, Finding[]>() };

/** Invalid fields were already removed from the rules. A path with one of `errors` gets no warnings, which could be wrong. */
export function literalFindings({ rules, routerKind }: HttpServerFields, errors: readonly Finding[]): Finding[] {
  const isRadix = routerKind === 'RadixTree';
  const pathOf = ({ path }: Finding): string => path.slice(0, ['spec', 'rules', 0, 'paths', 0].length).join('/');
  const invalid = new Set(errors.map(pathOf));
  return rules
    .flatMap((rule, index) =>
      (isRadix ? checked.radix : checked.ordered)
        .getOrInsertComputed(rule, () => ofRule(rule, isRadix))
        .map((one) => below(one, ['spec', 'rules', index])),
    )
    .filter((one) => !invalid.has(pathOf(one)));
}

function ofRule({ host, hosts, paths }: RuleFields, isRadix: boolean): Finding[] {
  return [
    ...patternInServer('host', host, ['host']),
    ...hosts.flatMap(({ isRegexp, value }, index) =>
      isRegexp ? [] : patternInServer('host', value, ['hosts', index, 'value']),
    ),
    ...paths.flatMap((path, index) =>
      [...(isRadix ? ofRadixPath(path) : ofOrderedPath(path)), ...ofHeaders(path, isRadix)].map((one) =>
        below(one, ['paths', index]),
      ),
    ),
  ];
}

const literalTarget = firstOf(
  literalUrl('only `pathRegexp` has groups, and the rest after a `pathPrefix` is kept anyway'),
  withoutQuery,
);
const targetWithGroups = firstOf(onlyGroups, withoutQuery);

function* ofOrderedPath(path: Path): Generator<Finding> {
  for (const field of ['path', 'pathPrefix'] as const) {
    const text = path[field];
    if (text.endsWith('/*')) {
      const message = `\`${field}\` is ${JSON.stringify(text.slice(0, 80))}, whose \`*\` only matches a literal star; use \`pathPrefix: ${text.slice(0, 80).replace(/\*$/, '')}\``;
      yield { code: 'LiteralStar', path: [field], message };
      continue;
    }
    // `stripPrefix` would be invalid beside the suggested `pathRegexp`.
    const also =
      path.stripPrefix === true && prefixBeforeStar(text) === null
        ? ', and `rewriteTarget` instead of `stripPrefix`'
        : '';
    for (const found of patternInServer(field, text, [field])) yield { ...found, message: found.message + also };
  }
  const { rewriteTarget, pathRegexp } = path;
  if (rewriteTarget === '') return;
  yield* syntaxFindings(pathRegexp === '' ? literalTarget : targetWithGroups, rewriteTarget, ['rewriteTarget']);
  if (pathRegexp === '') return;
  for (const [field, message] of checkGroups('rewriteTarget', pathRegexp, rewriteTarget.replaceAll(filledInLater, '')))
    yield { code: 'UnsupportedSyntax', path: [field], message };
}

/** Tools such as Flux replace these after a manifest has been validated. */
const filledInLater = /\$\{[A-Z][A-Z\d_]*\}/g;

const radixPath = lacks([parameter], 'is compared as plain text; write a parameter as `{name}`');
const radixTarget = firstOf(
  lacks([groupInPath, variable, parameter], 'is sent as it is; insert a parameter of the path as `{name}`'),
  withoutQuery,
);

function* ofRadixPath(path: Path): Generator<Finding> {
  for (const field of ['pathPrefix', 'pathRegexp'] as const) {
    const message = `\`${field}\` has no effect with \`routerKind: RadixTree\`; write a \`path\` such as \`/api/*\` or \`/users/{id}\``;
    if (path[field] !== '') yield { code: 'FieldWithoutEffect', path: [field], message };
  }
  yield* syntaxFindings(radixPath, path.path, ['path']);
  yield* syntaxFindings(radixTarget, path.rewriteTarget, ['rewriteTarget']);
}

function* ofHeaders({ setHeaders, path, pathRegexp }: Path, isRadix: boolean): Generator<Finding> {
  const isCaptured = (name: string): boolean => isRadix && path.includes(name === 'EG_WILDCARD' ? '*' : `{${name}`);
  for (const [header, value] of Object.entries(setHeaders)) {
    const unknown = capturesIn(value.replaceAll(filledInLater, '')).find((name) => !isCaptured(name));
    const isGroup = pathRegexp !== '' && /\$[1-9]/.test(value);
    if (unknown === undefined && !isGroup) continue;
    const shown = isCredentialName(header) ? 'a name after `$`' : `\`$${unknown?.slice(0, 80)}\``;
    const problem = isGroup
      ? 'the groups of `pathRegexp` are not inserted here'
      : `${shown} is no variable of \`setHeaders\`, and inserts nothing`;
    yield {
      code: 'UnsupportedSyntax',
      path: ['setHeaders', header],
      message: `${problem}; set the header with a Rewriter or a RequestAdaptor`,
    };
  }
}
