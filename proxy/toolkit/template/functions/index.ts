// All template functions by name.

import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { builtinFunctions } from './builtin.ts';
import { dataFunctions } from './data.ts';
import type { Functions } from './define.ts';
import { dateFunctions } from './dates.ts';
import { encodingFunctions } from './encoding.ts';
import { listFunctions } from './lists.ts';
import { mapFunctions } from './maps.ts';
import { numberFunctions } from './numbers.ts';
import { randomFunctions } from './random.ts';
import { regexpFunctions } from './regexps.ts';
import { requestFunctions } from './request.ts';
import { textFunctions } from './text.ts';
import { urlFunctions } from './urls.ts';
import { wordFunctions } from './words.ts';

const logic = ['and', 'or'];

export const functions: Functions = {
  ...builtinFunctions,
  ...textFunctions,
  ...wordFunctions,
  ...numberFunctions,
  // As in Easegress, sprig's `slice` replaces the built-in function.
  ...listFunctions,
  ...mapFunctions,
  ...dataFunctions,
  ...encodingFunctions,
  ...dateFunctions,
  ...randomFunctions,
  ...regexpFunctions,
  ...urlFunctions,
  ...requestFunctions,
};

/** Easegress functions that are not available, with alternatives. */
const refused: Readonly<Record<string, string>> = {
  call: 'no value in a template is a function',
  ...forAll(
    ['env', 'expandenv'],
    'templates cannot read environment variables; put the value into `data` of the pipeline',
  ),
  getHostByName: 'templates cannot make DNS lookups; use a `Proxy` to call the server',
  ...forAll(
    ['genPrivateKey', 'genCA', 'genSelfSignedCert', 'genSignedCert', 'buildCustomCert', 'derivePassword'],
    'templates cannot generate keys or certificates; use a Secret',
  ),
  ...forAll(['semver', 'semverCompare'], 'use `regexMatch`, or compare the parts after `splitList`'),
};

function forAll(names: readonly string[], instead: string): Readonly<Record<string, string>> {
  return Object.fromEntries(names.map((name) => [name, instead]));
}

/** Explains why a function is not available; null if it is. */
export function functionProblem(name: string): string | null {
  if (Object.hasOwn(functions, name) || logic.includes(name)) return null;
  if (Object.hasOwn(refused, name)) return `function \`${name}\` is not available: ${refused[name]}`;
  const near = nearest(name, [...Object.keys(functions), ...logic]);
  const hint = near === null ? '; fields start with a dot, as in `.req.Method`' : `; did you mean \`${near}\`?`;
  return `unknown function \`${name}\`${hint}`;
}
