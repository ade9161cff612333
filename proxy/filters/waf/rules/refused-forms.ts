// Coraza refuses to load a few forms of custom rules that stored objects may have. A blocking
// firewall with one such line would respond with 503 to every request, so each form is rewritten to one that Coraza loads.
// The rewritten line keeps the effect that the author of the stored rule relies on.

import type { Statement } from './seclang.ts';

export function withoutRefusedForms({ line, text }: Statement): Statement {
  const lines = text.split('\n').map((one, index) => withRelativeXPaths(withOneTarget(withAllowedActions(one, index))));
  return { line, text: lines.join('\n') };
}

/** Splits a directive that has actions into its start and its list of actions. */
const withActions = /^(SecRule \S+ "(?:[^"\\]|\\.)*"|Sec(?:Default)?Action|SecRuleUpdateActionById(?: [\d-]+)+) (.+)$/i;
const action = /(?:'(?:[^'\\]|\\.)*'|\\.|[^,"])+/g;
/** An action that has no effect on requests. */
const noAction = 'rev:0';

/** `indexInChain` is 0 for the first rule of a chain, and for a directive that is no part of a chain. */
function withAllowedActions(directive: string, indexInChain: number): string {
  const [, start = '', list] = withActions.exec(directive) ?? [];
  if (list === undefined) return directive;
  const allowed = (written: string): string => {
    // `block` stands for the default action, so as the default action itself it never blocks.
    if (/^SecDefaultAction/i.test(start) && /^\s*block\s*$/i.test(written)) return 'pass';
    if (/^SecRuleUpdate/i.test(start) && /^\s*id\s*:/i.test(written)) return noAction;
    return indexInChain > 0 && /^\s*skip(After)?\s*:/i.test(written) ? noAction : written;
  };
  return `${start} ${list.replaceAll(action, allowed)}`;
}

/** If `SecRuleUpdateTargetById` has several targets with spaces between them, only the last target counts. */
function withOneTarget(directive: string): string {
  const [, start, last] =
    /^(SecRuleUpdateTargetById [\d-]+) \D.* "?([!&]?[a-z_]+(?:[:|][^\s"]+)?)"?$/i.exec(directive) ?? [];
  return start === undefined ? directive : `${start} "${last}"`;
}

/** The start of a directive up to the end of its variables. */
const variableList = /^(?:SecRule|SecRuleUpdateTargetBy\w+ \S+) \S+/i;
/** The position in front of an XPath other than `/*` and `//@*`. */
const otherXPath = /(?<=\bXML:)(?!(?:\/\*|\/\/@\*)(?:[|"]|$))(?=\/)/gi;

/** Coraza has no XPath, so a variable with such a path is always empty. Coraza only loads the rule if the path is relative. */
function withRelativeXPaths(directive: string): string {
  return directive.replace(variableList, (list) => list.replaceAll(otherXPath, '.'));
}
