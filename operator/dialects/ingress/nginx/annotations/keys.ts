// The annotations of one Ingress while features read them: typed values in, verdicts out. A getter returns undefined for a
// key that is absent, empty or invalid, and records the verdict for an invalid one.

import { type DiagnosticCode, type Statement, statementOf } from '#proxy/common/contract/diagnostics.ts';
import { withoutSecrets } from '#proxy/common/primitives/schema/redact.ts';
import type { NginxOptions } from './options.ts';
import { isNetwork, parseCount, parseFlag, parseList, parseSize, parseTime, quoted } from './values.ts';
import { placeholdersIn } from '#proxy/common/contract/units/unread.ts';
import { withOtherEffect, prefixed } from '#operator/resources/validation/finding.ts';
import { type Origin, originOf } from './origins.ts';

/** Precedes the name of a snippet from the controller's ConfigMap. */
export const globalSource = 'global:';

export type Annotations = Readonly<Record<string, string>>;

export type Support = 'works' | 'differs' | 'meaningless' | 'unsupported';

export interface KeyFacts {
  /** The verdict, unless `read` gives another one for the value. */
  readonly support: Support;
  /** Why a key does not simply work, for its finding and the reference page. Has no initial capital and no full stop. */
  readonly note: string;
  /** If the key or its value is not understood, the paths respond with 503. */
  readonly protects?: true;
  /** An option of the same name in the controller's ConfigMap is its default. */
  readonly global?: true;
  /** The value is `name` or `namespace/name` of such an object, which the operator has to fetch. */
  readonly names?: 'Secret' | 'ConfigMap';
}

/** States a difference that makes requests fail. `migrate` does not count such an Ingress as movable. */
export function failingDifference(difference: string, remedy = ''): Statement {
  const message = `${difference}, so some requests that ingress-nginx serves fail${remedy && `; ${remedy}`}`;
  return { message, facts: { breaksNginxRequests: true } };
}

export interface Verdict extends Statement {
  readonly key: string;
  readonly verdict: Support | 'invalid';
  /** The paths respond with 503. */
  readonly closes: boolean;
  /** For a misspelt key, and for an object that the key names and that is not available. */
  readonly code?: DiagnosticCode;
}

export interface ObjectName {
  readonly name: string;
  readonly namespace?: string;
}

/**
 * Finds the entries of a Secret or ConfigMap, as text. `trusted`: the operator's own settings name it. An unread object has
 * one entry, with its placeholder as key and as value.
 */
export type Lookup = (
  kind: 'Secret' | 'ConfigMap',
  name: ObjectName,
  trusted: boolean,
) => { readonly entries: Annotations } | (Statement & { readonly code: DiagnosticCode });

export interface Context {
  readonly options: NginxOptions;
  /** The Ingress has the class of ingress-nginx, so the defaults of that controller apply. */
  readonly isNginxClass: boolean;
  /** Keys whose values come from another Ingress of the host. */
  readonly inherited?: readonly string[];
  /** Absent while an Ingress is read without the other objects. */
  readonly lookup?: Lookup;
}

export interface AnnotationCatalogue {
  readonly keys: ReadonlyMap<string, KeyFacts>;
  readonly options: ReadonlyMap<string, string>;
}

/** Keys are without their prefix. Getters also take the name of an option of the controller's ConfigMap. */
export class Keys {
  readonly configured: Annotations;
  readonly context: Context;
  readonly verdicts: Verdict[] = [];
  /** The translation is only complete with a lookup. */
  needsObjects = false;
  private readonly catalogue: AnnotationCatalogue;

  constructor(configured: Annotations, context: Context, catalogue: AnnotationCatalogue) {
    this.configured = configured;
    this.context = context;
    this.catalogue = catalogue;
  }

  /** The Ingress itself has a value for the key. */
  has(key: string): boolean {
    return this.catalogue.keys.has(key) && (this.configured[key] ?? '').trim() !== '';
  }

  /** Says where the value of the key is written. */
  origin(key: string): Origin {
    if (!this.has(key)) return originOf(key.replace(globalSource, ''), 'option');
    return originOf(key, this.context.inherited?.includes(key) === true ? 'inherited' : undefined);
  }

  text(key: string): string | undefined {
    if (this.has(key)) return this.configured[key]?.trim();
    const { keys, options } = this.catalogue;
    if (!this.context.isNginxClass || (keys.get(key)?.global !== true && !options.has(key))) return undefined;
    return (this.context.options.config[key] ?? options.get(key))?.trim() || undefined;
  }

  parsed<T>(key: string, parse: (text: string) => T | null, expected: string): T | undefined {
    const text = this.text(key);
    const value = text === undefined ? undefined : parse(text);
    if (value === null) this.invalid(key, expected);
    return value ?? undefined;
  }

  matching(key: string, pattern: RegExp, expected: string): string | undefined {
    return this.parsed(key, (text) => (pattern.test(text) ? text : null), expected);
  }

  line(key: string): string | undefined {
    return this.matching(key, /^[\t\P{Cc}]{1,4096}$/u, 'one line of at most 4,096 characters');
  }

  /** Case-insensitive. */
  choice<const T extends string>(key: string, choices: readonly T[]): T | undefined {
    const find = (text: string): T | null => choices.find((one) => one.toLowerCase() === text.toLowerCase()) ?? null;
    return this.parsed(key, find, `one of ${choices.map((one) => `\`${one}\``).join(', ')}`);
  }

  flag(key: string): boolean | undefined {
    return this.parsed(key, parseFlag, '`"true"` or `"false"`');
  }

  /** A protection that is on by default. ingress-nginx leaves it on for `off` and `no`, so these must not turn it off here. */
  safeguard(key: string): boolean | undefined {
    const value = this.flag(key);
    if (value !== false || /^(0|f|F|false|False|FALSE)$/.test(this.text(key) ?? '')) return value;
    this.setVerdict(
      key,
      'invalid',
      `is ${quoted(this.text(key) ?? '')}, which ingress-nginx ignores too; write \`"false"\``,
      false,
    );
    return undefined;
  }

  count(key: string): number | undefined {
    return this.parsed(key, parseCount, 'a whole number');
  }

  integer(key: string): number | undefined {
    return this.parsed(key, (text) => (/^-\d{1,15}$/.test(text) ? Number(text) : parseCount(text)), 'a whole number');
  }

  /** In bytes. */
  size(key: string): number | undefined {
    return this.parsed(key, parseSize, 'a size such as `8m`');
  }

  /** In milliseconds. */
  time(key: string): number | undefined {
    return this.parsed(key, parseTime, 'a number of seconds');
  }

  networks(key: string): string[] | undefined {
    const text = this.text(key);
    if (text === undefined) return undefined;
    const entries = parseList(text);
    const wrong = entries.length === 0 ? text : entries.find((entry) => !isNetwork(entry));
    if (wrong === undefined) return entries;
    this.setVerdict(
      key,
      'invalid',
      `has ${quoted(wrong)}; expected addresses or networks such as \`10.0.0.0/8\`, separated by commas`,
    );
    return undefined;
  }

  objectName(key: string): ObjectName | undefined {
    return this.parsed(key, parseObjectName, '`name` or `namespace/name`');
  }

  /** The entries of the named object. Without it, paths answer 503 as in ingress-nginx, unless it is `optional`. */
  entries(key: string, kind: 'Secret' | 'ConfigMap', { optional = false } = {}): Annotations | undefined {
    const name = this.objectName(key);
    if (name === undefined) return undefined;
    this.needsObjects = true;
    const found = this.context.lookup?.(kind, name, !this.has(key));
    if (found === undefined || 'entries' in found) return found?.entries;
    if (optional) this.setVerdict(key, 'invalid', withOtherEffect(found, ''), false);
    else this.verdicts.push({ key, verdict: 'invalid', closes: true, ...found });
    return undefined;
  }

  invalid(key: string, expected: string): void {
    this.setVerdict(key, 'invalid', `is ${quoted(withoutSecrets(this.text(key) ?? ''))}; expected ${expected}`);
  }

  /** For keys that have no effect in this combination, either in ingress-nginx or here. */
  unused(keys: readonly string[], why: string): void {
    for (const key of keys) if (this.has(key)) this.setVerdict(key, 'meaningless', why);
  }

  /** Replaces the verdict of the catalogue. A key can have several. `protects` defaults to what the catalogue says. */
  setVerdict(key: string, verdict: Verdict['verdict'], what: string | Statement, protects?: boolean): void {
    const failed = verdict === 'invalid' || verdict === 'unsupported';
    // An option such as `global-auth-url` protects if its annotation does.
    const facts = this.catalogue.keys.get(key) ?? this.catalogue.keys.get(key.replace(/^global-/, ''));
    const closes = failed && (protects ?? facts?.protects ?? false);
    if (Object.hasOwn(this.configured, key)) this.verdicts.push({ key, verdict, ...statementOf(what), closes });
    else if (failed)
      this.verdicts.push({ key, verdict, ...prefixed('the default in `nginxClass.config` ', what), closes });
  }
}

/** Returns the placeholder if the entries are those of an unread object. */
export function placeholderIn(entries: Annotations): string | undefined {
  return placeholdersIn(Object.keys(entries))[0];
}

export function parseObjectName(text: string): ObjectName | null {
  const [, namespace, name] = /^(?:([\w-]{1,63})\/)?([\w.-]{1,253})$/.exec(text) ?? [];
  if (name === undefined) return null;
  return namespace === undefined ? { name } : { name, namespace };
}
