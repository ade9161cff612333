// Reads users' SecLang without the engine, so that the operator can name the line of a rule that cannot run. It is no full
// parser: what it lets through, Coraza may still refuse when a proxy loads it.

import { cidrField } from '#proxy/common/primitives/schema/fields.ts';
import { compile, maxPatternLength, RegexpError } from '#proxy/common/primitives/text/regexp.ts';
import { abridged } from '#proxy/common/primitives/text/wording.ts';
import { splitDirectives, type WrittenDirective } from './layout.ts';
import * as known from './vocabulary.ts';

/** A directive, or a whole chain of rules with one on each line. */
export interface Statement {
  /** The line in the user's rules; 0 for statements that the gateway adds. */
  readonly line: number;
  readonly text: string;
}

export interface CustomRules {
  readonly statements: Statement[];
  /** Error messages, each starting with its line number. The faulty statements are not in `statements`. */
  readonly faults: string[];
  /** The values of the directives in `settingValues`, in lower case. */
  readonly settings: Map<string, string>;
  /** The included files of the Core Rule Set, and the line of the first such Include. */
  readonly coreFiles: Set<string>;
  coreLine: number;
}

export const maxRulesLength = 262_144;
/** Coraza silently stops reading at a line of 64 KiB. */
const maxLineBytes = 60_000;
/** The transformations of `SecDefaultAction` are copied into every rule, so a long list multiplies the rules' size. */
const maxDefaultTransformations = 32;
const refusingActions = /^(?:deny|drop|redirect)$/;

/** The directives that the filter applies itself. */
const settingValues = new Map([
  ['secruleengine', { pattern: /^(on|off|detectiononly)$/, expected: 'On, Off or DetectionOnly' }],
  ['secrequestbodyaccess', { pattern: /^(on|off)$/, expected: 'On or Off' }],
  ['secrequestbodylimit', { pattern: /^[1-9]\d*$/, expected: 'a number of bytes' }],
  ['secrequestbodylimitaction', { pattern: /^(reject|processpartial)$/, expected: 'Reject or ProcessPartial' }],
]);

export function readCustomRules(source: string): CustomRules {
  const rules: CustomRules = {
    statements: [],
    faults: [],
    settings: new Map(),
    coreFiles: new Set(),
    coreLine: Infinity,
  };
  if (source.length > maxRulesLength)
    return { ...rules, faults: [`line 1: the rules have over ${maxRulesLength} characters; shorten them`] };
  const chains = chainsOf(source);
  const defaults = chains.flat().filter(isDefault);
  const excess = defaults
    .flatMap(({ line, actions }) => actions.flatMap(([name]) => (name === 't' ? line : [])))
    .at(maxDefaultTransformations);
  if (excess !== undefined) {
    const fault = `the default actions have over ${maxDefaultTransformations} transformations; move them to the rules`;
    return { ...rules, faults: [`line ${excess}: ${fault}`] };
  }
  const refusingPhases = new Set(defaults.filter((one) => hasAction(one, refusingActions)).map(phaseOf));
  for (const chain of chains) {
    if (isIdle(chain, refusingPhases)) continue;
    const earlierFaults = rules.faults.length;
    for (const directive of chain) {
      const fault = applySetting(rules, directive) ?? directiveFault(directive);
      if (fault !== '') rules.faults.push(`line ${directive.line}: ${fault}`);
    }
    const kept = chain.filter(({ name }) => known.directives.test(name));
    if (kept[0] === undefined) continue;
    if (hasAction(chain.at(-1), /^chain$/))
      rules.faults.push(`line ${kept[0].line}: no rule follows \`chain\`; add one`);
    if (rules.faults.length === earlierFaults)
      rules.statements.push({ line: kept[0].line, text: kept.map(({ text }) => text).join('\n') });
  }
  return rules;
}

/** Most chains have one directive. */
function chainsOf(source: string): Directive[][] {
  const chains: Directive[][] = [];
  for (const directive of splitDirectives(source).map(readDirective)) {
    const last = chains.at(-1);
    if (last !== undefined && hasAction(last.at(-1), /^chain$/)) last.push(directive);
    else chains.push([directive]);
  }
  return chains;
}

/** Only requests are inspected. What belongs to the later phases is left out, unless it could refuse a response. */
function isIdle(chain: readonly Directive[], refusingPhases: ReadonlySet<string>): boolean {
  const [first] = chain;
  const phase = phaseOf(first);
  if (first === undefined || !/^[345]$/.test(phase) || /^SecRuleUpdate/i.test(first.name)) return false;
  if (hasAction(chain.at(-1), /^chain$/)) return false;
  if (phase === '5' || isDefault(first)) return true;
  // The core rules refuse a response whose anomaly score is too high.
  if (hasAction(first, refusingActions) || chain.some(({ text }) => /setvar:\W*tx\.\w*anomaly_score/i.test(text)))
    return false;
  return hasAction(first, /^(?:pass|allow)$/) || !refusingPhases.has(phase);
}

function isDefault({ name }: Directive): boolean {
  return /^SecDefaultAction$/i.test(name);
}

function phaseOf(directive: Directive | undefined): string {
  const [, phase = ''] = directive?.actions.findLast(([name]) => name === 'phase') ?? [];
  return phase.replace(/^response$/i, '4').replace(/^logging$/i, '5');
}

function hasAction(directive: Directive | undefined, names: RegExp): boolean {
  return directive?.actions.some(([name]) => names.test(name)) === true;
}

/** Whether the rules let the engine refuse any request. */
export function canRefuse({ settings, statements }: CustomRules): boolean {
  return (settings.get('secruleengine') ?? 'on') === 'on' || statements.some(({ text }) => /ruleEngine=On/i.test(text));
}

interface Directive {
  readonly line: number;
  readonly name: string;
  /** The directive's arguments, without their quotes. */
  readonly values: readonly string[];
  readonly actions: readonly (readonly [name: string, value: string])[];
  /** With the spaces and quotes that Coraza needs, which is stricter than ModSecurity. */
  readonly text: string;
}

function readDirective({ line, tokens }: WrittenDirective): Directive {
  const [name = '', ...values] = tokens.map((token) => token.replace(/^"(.*)"$/s, '$1'));
  const isRule = /^SecRule$/i.test(name);
  const list = isRule ? values[2] : /^Sec(Action|DefaultAction|RuleUpdateActionById)$/i.test(name) ? values.at(-1) : '';
  const actions = (list?.match(/(?:'(?:[^'\\]|\\.)*'|\\.|[^,])+/gs) ?? []).map((action) => {
    const [key = '', ...rest] = action.split(':');
    return [key.trim().toLowerCase(), rest.join(':').trim().replaceAll("'", '')] as const;
  });
  const parts = isRule ? [name, ...values.map((value, index) => (index === 0 ? value : `"${value}"`))] : tokens;
  return { line, name, values, actions: actions.filter(([key]) => key !== ''), text: parts.join(' ') };
}

/** Returns the fault or ``, and null if the directive is neither a setting nor an Include. */
function applySetting(rules: CustomRules, { line, name, values }: Directive): string | null {
  const [key, value] = [name.toLowerCase(), values.join(' ')];
  if (key === 'include') return include(rules, value, line);
  const setting = settingValues.get(key);
  if (setting === undefined) return known.ignoredDirectives.test(name) ? '' : null;
  const isValid = setting.pattern.test(value.toLowerCase());
  // After a misspelt `SecRuleEngine`, an earlier `DetectionOnly` must not turn the error into a warning.
  if (isValid) rules.settings.set(key, value.toLowerCase());
  else rules.settings.delete(key);
  return isValid ? '' : `${name} is ${shown(value)}; expected ${setting.expected}`;
}

/** Handles an `Include`, and returns its error or ``. It accepts Coraza's names and the paths in the image of ingress-nginx. */
function include(rules: CustomRules, path: string, line: number): string {
  if (path === '@crs-setup.conf.example' || path === '/etc/nginx/owasp-modsecurity-crs/crs-setup.conf') return '';
  if (path === '@coraza.conf-recommended' || path === '/etc/nginx/modsecurity/modsecurity.conf') {
    rules.settings.set('secruleengine', 'detectiononly');
    return '';
  }
  const [, name = ''] = /^(?:@owasp_crs|\/etc\/nginx\/owasp-modsecurity-crs(?:\/rules)?)\/(.*)/.exec(path) ?? [];
  const files = known.coreFilesNamed(name === 'nginx-modsecurity.conf' ? '*' : name);
  if (files === null) return `${shown(path)} is no file of the Core Rule Set; write its rules here instead`;
  for (const file of files) rules.coreFiles.add(file);
  rules.coreLine = Math.min(rules.coreLine, line);
  return '';
}

function directiveFault({ name, values, actions, text }: Directive): string {
  if (!known.directives.test(name)) return unsupported('directive', name);
  if (Buffer.byteLength(text) > maxLineBytes) return `the directive has over ${maxLineBytes} bytes; split it`;
  if (values.length === 0 || /[\\`]$/.test(text)) return `${name} is incomplete; add its value`;
  const faults = [/^SecRule$/i.test(name) ? conditionFault(values) : '', ...actions.map(actionFault)];
  return faults.find((fault) => fault !== '') ?? '';
}

function conditionFault([targets = '', condition, ...rest]: readonly string[]): string {
  if (condition === undefined || rest.length > 1 || rest[0]?.startsWith('"') === true)
    return 'expected `SecRule VARIABLES "OPERATOR" "ACTIONS"`; check the quotes';
  const names = targets.replaceAll(/(?<!XML):'?\/(?:[^/\\]|\\.)*\/'?|:[^|]*|[!&]/gi, '').split('|');
  const unknown = names.find((name) => !known.variables.test(name));
  if (unknown !== undefined) return unsupported('variable', unknown);
  const [, operator = 'rx', argument = ''] = /^!?(?:@(\S+) *)?(.*)$/s.exec(condition) ?? [];
  if (!known.operators.test(operator)) return unsupported('operator', `@${operator}`);
  if (operator.toLowerCase() === 'ipmatch') return addressFault(argument);
  return operator.toLowerCase() === 'rx' ? patternFault(argument) : '';
}

/** Coraza would drop an invalid entry. */
function addressFault(list: string): string {
  const wrong = list.split(',').find((entry) => entry.trim() !== '' && !network.safeParse(entry.trim()).success);
  return wrong === undefined ? '' : `${shown(wrong)} is no address or network; separate them with commas`;
}

const network = cidrField('An entry of `@ipMatch`.');

function patternFault(pattern: string): string {
  if (/%\{[a-z]/i.test(pattern)) return '`@rx` does not expand macros; write the value, or use `@streq`';
  try {
    if (pattern.length <= maxPatternLength) compile(pattern);
    return '';
  } catch (error) {
    if (!(error instanceof RegexpError)) throw error;
    return `${abridged(error.message, 300)}; use RE2 syntax, which has no look-around or back-references`;
  }
}

function actionFault([name, value]: readonly [string, string]): string {
  if (/^(initcol|expirevar|setsid|setuid)$/.test(name) || (name === 'setvar' && !/^!?tx\./i.test(value)))
    return `${shown(`${name}:${value}`)} needs a collection that outlives the request; count with a RateLimiter instead`;
  if (!known.actions.test(name)) return unsupported('action', name);
  if (name === 't' && !known.transformations.test(value)) return unsupported('transformation', value);
  if (name !== 'phase' || /^(1|2|request)$/.test(value)) return '';
  return `phase ${shown(value)} never runs, because only requests are inspected; use phase 1 or 2`;
}

function unsupported(what: string, name: string): string {
  return `the ${what} ${shown(name)} is unknown or not supported; correct it, or see \`easegress docs waf\``;
}

function shown(text: string): string {
  return JSON.stringify(abridged(text, 80));
}
