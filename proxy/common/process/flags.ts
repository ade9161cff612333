// Reads a command's flags and environment from one zod schema: `dataDir` is --data-dir and EASEGRESS_DATA_DIR. A flag
// overrides the environment. Values are strings until the schema parses them; a flag without a value is `true`. Invalid
// input throws a SettingsError that says what is expected.

import { z } from 'zod';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';

export class SettingsError extends Error {}

export function readSettings<S extends z.ZodObject>(
  schema: S,
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): z.infer<S> {
  const names = new Map(Object.keys(schema.shape).map((key) => [flagOf(key), key]));
  const values: Record<string, string> = {};
  // The flag or variable that set each value, for error messages.
  const stated: Record<string, string> = {};
  for (const [flag, key] of names) {
    const variable = `EASEGRESS_${flag.slice(2).toUpperCase().replaceAll('-', '_')}`;
    const value = env[variable];
    if (value === undefined) continue;
    values[key] = value;
    stated[key] = variable;
  }
  for (let i = 0; i < argv.length; i++) {
    const [flag = '', ...rest] = (argv[i] as string).split('=');
    const key = names.get(flag);
    if (key === undefined) throw new SettingsError(unknownFlag(flag, names.keys()));
    delete stated[key];
    const next = argv[i + 1];
    if (rest.length > 0) values[key] = rest.join('=');
    else if (next !== undefined && !next.startsWith('--')) values[key] = argv[++i] as string;
    else values[key] = 'true';
  }
  const parsed = schema.safeParse(values);
  if (parsed.success) return parsed.data;
  throw new SettingsError(parsed.error.issues.map((issue) => faultOf(issue, values, stated)).join('\n'));
}

/** Like readSettings(), but returns the arguments that the schema does not know, for another part of the command. */
export function takeSettings<S extends z.ZodObject>(
  schema: S,
  argv: readonly string[],
  env: Readonly<Record<string, string | undefined>>,
): { readonly settings: z.infer<S>; readonly rest: readonly string[] } {
  const flags = Object.keys(schema.shape).map(flagOf);
  const own: string[] = [];
  const rest: string[] = [];
  for (let i = 0; i < argv.length; i++) {
    const argument = argv[i] ?? '';
    const [name = ''] = argument.split('=', 1);
    const to = flags.includes(name) ? own : rest;
    to.push(argument);
    const next = argv[i + 1];
    if (to === rest || argument.includes('=') || next === undefined || next.startsWith('--')) continue;
    own.push(next);
    i++;
  }
  return { settings: readSettings(schema, own, env), rest };
}

/** A setting whose value is one of a fixed set of words. */
export function oneOf<const W extends readonly [string, ...string[]]>(...words: W) {
  return z.enum(words, `one of ${words.join(', ')}`);
}

export type FlagLine = readonly [flag: string, description: string];

/** One line per flag, for `--help`. `without` names settings that the command does not use. */
export function flagLines(schema: z.ZodObject, without: readonly string[] = []): FlagLine[] {
  return Object.entries(schema.shape)
    .filter(([key]) => !without.includes(key))
    .map(([key, field]) => [flagOf(key), descriptionOf(field)]);
}

/** Names the flag or variable, the value given, and what is expected. */
function faultOf(
  { path: [key], message }: z.core.$ZodIssue,
  values: Readonly<Record<string, string>>,
  stated: Readonly<Record<string, string>>,
): string {
  const value = values[String(key)];
  const typed = value === undefined ? '' : `${JSON.stringify(value)} is invalid; expected `;
  return `${stated[String(key)] ?? flagOf(String(key))}: ${typed}${message}`;
}

/** A setting's description and its default, written as a user would type it. */
function descriptionOf(field: unknown): string {
  const text = (field as z.ZodType).description ?? '';
  const typed = field instanceof z.ZodPipe ? field.in : field;
  const unstated = typed instanceof z.ZodPrefault ? typed.def.defaultValue : '';
  return typeof unstated === 'string' && unstated !== '' ? `${text} (default ${unstated})` : text;
}

/** `stateDir` is --state-dir. */
export function flagOf(key: string): string {
  return `--${key.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)}`;
}

/** The message for an unknown flag. Suggests the known flag that it misspells or abbreviates. */
export function unknownFlag(flag: string, known: Iterable<string>): string {
  if (!flag.startsWith('-')) return `unexpected argument ${flag}`;
  const flags = [...known];
  const near = nearest(flag, flags) ?? (flag.length > 3 ? flags.find((one) => one.startsWith(flag)) : undefined);
  return `unknown flag ${flag}; ${near === undefined ? '--help lists all flags' : `did you mean ${near}?`}`;
}

/** A flag that is off unless it is given. */
export const offFlag = oneOf('true', 'false')
  .transform((text) => text === 'true')
  .prefault('false');
