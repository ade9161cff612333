// Checks the arguments of directives and records verdicts. A message names the directive and its line. It does not
// quote header values or URLs, because they may contain credentials.

import { variablesIn } from '#proxy/filters/schemas.ts';
import { type Statement, statementOf } from '#proxy/common/contract/diagnostics.ts';
import { prefixed } from '#operator/resources/validation/finding.ts';
import { globalSource, type Keys, type Verdict } from '../annotations/keys.ts';
import { quoted } from '../annotations/values.ts';
import { unknownVariable } from '../annotations/variables.ts';
import { allDirectives, type Directive } from './parser.ts';

const maxVerdicts = 16;

export class Reader {
  readonly keys: Keys;
  private readonly variables = new Set<string>();
  private readonly reported = new Map<string, Set<string>>();

  constructor(keys: Keys) {
    this.keys = keys;
  }

  /** As in nginx, a variable exists everywhere once a directive defines it. */
  declare(directives: readonly Directive[]): void {
    for (const { name, args } of allDirectives(directives)) {
      const assigned = name === 'set' || name === 'auth_request_set' ? variablesIn(args[0] ?? '') : [];
      const groups = Array.from(args.join(' ').matchAll(/\(\?P?<(\w+)>/g), ([, group = '']) => group.toLowerCase());
      for (const variable of [...assigned, ...groups]) this.variables.add(variable);
    }
  }

  /** Reports a text with an unknown variable, and returns false for it. */
  knows(directive: Directive, text: string, closes = true): boolean {
    // Names with other characters belong to the generated steps.
    const unknown = variablesIn(text).find((name) => /\W/.test(name)) ?? unknownVariable(text, this.variables);
    if (unknown === undefined) return true;
    const problem = `uses the unknown variable \`$${unknown.slice(0, 80)}\`; define it with \`set\``;
    this.report(directive, 'unsupported', problem, closes);
    return false;
  }

  /** The first argument. */
  value<T>(directive: Directive | undefined, parse: (text: string) => T | null, expected: string): T | undefined {
    if (directive === undefined) return undefined;
    const [text = ''] = directive.args;
    const value = parse(text);
    if (value === null) this.invalid(directive, `has ${quoted(text)}; expected ${expected}`);
    return value ?? undefined;
  }

  /** nginx refuses it too. Closes the paths. */
  invalid(directive: Directive, problem: string): [] {
    return this.report(directive, 'invalid', problem, true);
  }

  /** Closes the paths. */
  unsupported(directive: Directive, problem: string): [] {
    return this.report(directive, 'unsupported', problem, true);
  }

  /** For a directive that restricts nothing. */
  skipped(directive: Directive, why: string): [] {
    return this.report(directive, 'unsupported', `is left out: ${why}`, false);
  }

  differs(directive: Directive, how: string | Statement): [] {
    return this.report(directive, 'differs', how, false);
  }

  setVerdict(source: string, verdict: Verdict['verdict'], what: string | Statement, closes: boolean): void {
    const { message } = statementOf(what);
    const kind = `${source} ${verdict} ${closes}`;
    const reported = this.reported.get(kind) ?? new Set();
    if (reported.has(message) || reported.size >= maxVerdicts) return;
    this.reported.set(kind, reported.add(message));
    const key = source.replace(globalSource, '');
    const isInherited = this.keys.context.inherited?.includes(source) === true;
    const other = isInherited ? 'in the snippet of another Ingress of the host, ' : '';
    const where = key === source ? other : 'in `nginxClass.config`, ';
    this.keys.verdicts.push({ key, verdict, ...prefixed(where, what), closes });
  }

  private report(
    { source, line, name }: Directive,
    verdict: Verdict['verdict'],
    what: string | Statement,
    closes: boolean,
  ): [] {
    const place = `line ${line}: \`${name.slice(0, 60).replaceAll(/\s/g, ' ')}\` `;
    this.setVerdict(source, verdict, prefixed(place, what), closes);
    return [];
  }
}
