// Coraza refuses to load a few forms of custom rules that ModSecurity loads, or that stored objects may have. A blocking
// firewall with one such line would respond with 503 to every request, so each form is rewritten to one that Coraza loads.
// The rewritten line keeps the effect that the author of the stored rule relies on.

import type { Statement } from './seclang.ts';
import { canonicalName } from './vocabulary.ts';

export function withoutRefusedForms(statements: readonly Statement[]): Statement[] {
  const defaults = statements.filter(isDefault);
  const byPhase = [1, 2].map((phase) => merged(defaults.filter(({ text }) => phaseOf(text) === phase)));
  return statements.flatMap((statement) => {
    const { first, refusing, transformations = [] } = byPhase[phaseOf(statement.text) - 1] ?? {};
    if (statement !== first && isDefault(statement)) return [];
    const { line, text } = statement === first ? (refusing ?? statement) : statement;
    const lines = text
      .split('\n')
      .map((one, index) => withTransformations(withAllowedActions(withPlainNames(one), index), transformations))
      .map((one) => withRelativeXPaths(withOneTarget(one)));
    return { line, text: lines.join('\n') };
  });
}

function isDefault({ text }: Statement): boolean {
  return /^SecDefaultAction/i.test(text);
}

/** Merges the `SecDefaultAction` lines of one phase. Several snippets may each have one, but Coraza accepts only one. */
function merged(defaults: readonly Statement[]) {
  const actions = defaults.flatMap(({ text }) => actionsOf(text));
  return {
    first: defaults[0],
    refusing: defaults.findLast(({ text }) => actionsOf(text).some((one) => /^(?:deny|drop|redirect)/i.test(one))),
    transformations: actions.filter((one) => /^t:/i.test(one)).map((one) => one.replaceAll(/[\s']/g, '')),
  };
}

/** The phase of a rule or of default actions, which is 1 or 2. */
export function phaseOf(text: string): number {
  const [first = ''] = text.split('\n');
  const written = actionsOf(first).findLast((one) => /^phase\s*:/i.test(one));
  return (written === undefined ? /^SecDefaultAction/i.test(first) : written.includes('1')) ? 1 : 2;
}

function actionsOf(directive: string): string[] {
  return (withActions.exec(directive)?.[2]?.match(action) ?? []).map((one) => one.trim());
}

/** Coraza takes no transformation among the default actions, so each rule gets them first. Its `t:none` still undoes them. */
function withTransformations(directive: string, transformations: readonly string[]): string {
  if (transformations.length === 0 || !/^SecRule /i.test(directive)) return directive;
  const start = withActions.exec(directive)?.[1] ?? directive;
  return `${start} "${[...transformations, ...actionsOf(directive)].join(',')}"`;
}

/** Corrects the case of an operator, and the quotes and commas in a list of IDs. */
function withPlainNames(directive: string): string {
  return directive
    .replace(/(?<=^SecRule \S+ "!?@)\w+/i, canonicalName)
    .replace(/(?<=^SecRuleRemoveById ).*/i, (ids) => ids.replaceAll(/[",\s]+/g, ' ').trim())
    .replace(/(?<=^SecRuleUpdate\w+ById )"([\d-]+)"/i, '$1');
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
  if (/^SecDefaultAction/i.test(start)) {
    // Tags and the like only reach the log. `block` stands for the default action, so as that action it never blocks.
    const kept = actionsOf(directive).filter(
      (one) => !/^(?:block$|(?:phase|t|tag|msg|severity|ver|rev|id|maturity|accuracy)\s*:)/i.test(one),
    );
    const passes = kept.some((one) => /^(?:allow|deny|drop|pass|redirect)\b/i.test(one)) ? [] : ['pass'];
    return `${start} "${[`phase:${phaseOf(directive)}`, ...kept, ...passes].join(',')}"`;
  }
  const allowed = (written: string): string => {
    if (/^\s*ctl\s*:/i.test(written)) return written.replace(/\w+(?==)/, canonicalName);
    if (/^SecRuleUpdate/i.test(start) && /^\s*id\s*:/i.test(written)) return noAction;
    return indexInChain > 0 && /^\s*(?:skip(After)?\s*:|block\s*$)/i.test(written) ? noAction : written;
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
