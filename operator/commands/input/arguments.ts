// Flags shared by validate, compile, status and explain: which objects to read, how to compile them, and the output
// format. The Ingress flags are the operator's own, so that the results match.

import { existsSync } from 'node:fs';
import { z } from 'zod';
import { inGroup, offFlag, oneOf, parseArguments, SettingsError, settingsOf } from '#proxy/common/process/flags.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import type { Settings } from '#operator/extension.ts';
import { compilerOptionsOf } from '#operator/startup/settings/compiler.ts';
import { fleetFields, tlsFields } from '#operator/startup/settings/fleet.ts';
import { ingressPortFault } from '#operator/dialects/ingress/settings.ts';
import { referenceFields } from '#operator/startup/settings/references.ts';
import { withDefaults } from '#operator/startup/settings/settings.ts';
import { tenancyFields } from '#operator/startup/settings/tenancy.ts';
import { flagFieldsOf } from '#operator/startup/combine.ts';
import { extensions } from '#operator/startup/extensions.ts';
import type { OperatorPlace } from './operator-flags.ts';
import type { Terminal } from '../terminal.ts';

const listField = z.string().transform((text) => text.split(',').filter((name) => name !== ''));

/** A non-empty string. */
export function settingField(usual: string, description: string) {
  return z.string().min(1, 'a non-empty text').prefault(usual).describe(description);
}

export const unitNamesField = offFlag.describe(
  'show the internal names of units and generated filters, as in logs, metrics and JSON',
);

/** The flags of the operator that decide how objects are compiled. */
export const operatorFields = {
  ...referenceFields,
  ...tenancyFields,
  ...tlsFields,
  ...fleetFields,
  ...flagFieldsOf(extensions, 'run', 'commands'),
};

export const commandFields = {
  kustomizeOptions: z.string().default('').describe('flags for kustomize, as in --kustomize-options=--enable-helm'),
  ...inGroup('cluster', {
    kubernetes: offFlag.describe(
      'read objects from the cluster, also together with -f: the one of the kubeconfig, or in which the command runs',
    ),
    kubeconfig: z.string().default('').describe('path of the kubeconfig; default: $KUBECONFIG or ~/.kube/config'),
    context: z.string().default('').describe('context of the kubeconfig; default: its current context'),
    namespace: listField
      .prefault('')
      .describe(
        'namespace for objects of files that state none, and the namespaces to read from a cluster, comma-separated (-n); default: `default` for files, and all of a cluster',
      ),
  }),
  output: oneOf('text', 'json', 'yaml').prefault('text').describe('output format: text, json or yaml'),
  ...inGroup('cluster', {
    release: z
      .string()
      .default('')
      .describe(
        'release to take the flags of the operator from, as name or namespace/name, if the cluster has several',
      ),
  }),
  ...operatorFields,
};

type CommandSettings = z.infer<z.ZodObject<typeof commandFields>>;

export interface CommandArguments<S = Omit<CommandSettings, 'output'>> {
  /** The cluster may lack the operator and its CRDs, so their absence gets no note. */
  readonly isBeforeInstall?: boolean;
  /** Files, folders, and `-` for standard input. */
  readonly files: readonly string[];
  /** Those of `files` that kustomize renders. */
  readonly kustomized: readonly string[];
  readonly words: readonly string[];
  /** Flags that may be given several times, by name. */
  readonly several: ReadonlyMap<string, readonly string[]>;
  readonly settings: S & Settings;
  readonly cluster: boolean;
  /** Whether a flag explicitly selects a cluster. */
  readonly clusterNamed: boolean;
  /** Returns the settings and compile options, using an operator's flags for those that were not given. */
  readonly adopt: (
    flags: readonly string[],
    operator?: OperatorPlace,
  ) => { readonly settings: S & Settings; readonly compiler: CompilerOptions };
}

const usualOperator: OperatorPlace = { release: 'easegress', podNamespace: '' };

/** The repeatable flags that name manifests. */
export const placeFlags = ['--files', '--kustomize'];

interface Grammar {
  /** Additional repeatable flags, such as `--header`. */
  readonly several?: readonly string[];
  /** The number of positional arguments before the paths. */
  readonly words?: number;
}

export function readArguments<F extends Omit<typeof commandFields, 'output'>>(
  fields: F,
  argv: readonly string[],
  { env }: Pick<Terminal, 'env'>,
  { several: repeatable = [], words: maxWords = 0 }: Grammar = {},
): CommandArguments<z.infer<z.ZodObject<F>>> {
  const schema = z.strictObject(fields);
  const { several, words: all, given } = parseArguments(fields, argv, { repeatable: [...placeFlags, ...repeatable] });
  const words = all.slice(0, maxWords);
  const kustomized = several.get('--kustomize') ?? [];
  const files = [...kustomized, ...(several.get('--files') ?? []), ...all.slice(maxWords).map(existingPath)];
  const named = given.get('--kubernetes') === 'true' || given.has('--kubeconfig') || given.has('--context');
  const cluster = files.length === 0 || named;
  // Type-safe because `fields` has the flags of the extensions.
  const read = (flags: readonly string[]) =>
    settingsOf(schema, new Map([...parseArguments(fields, flags).given, ...given]), env) as z.infer<typeof schema> &
      CommandSettings &
      Settings;
  const settings = read([]);
  const adopt = (flags: readonly string[], operator = usualOperator) => {
    const adopted = read(flags);
    const shared = withDefaults({ ...(adopted as CommandSettings), kubernetes: cluster, ...operator });
    const fault = ingressPortFault(shared);
    if (fault !== null) throw new SettingsError(fault.message);
    return { settings: adopted, compiler: compilerOptionsOf(shared) };
  };
  return { files, kustomized, words, several, settings, cluster, clusterNamed: named, adopt };
}

/** A word that is no path is more likely a mistake in the command than a missing file. */
export function existingPath(word: string): string {
  if (word === '-' || existsSync(word)) return word;
  throw new SettingsError(`unexpected argument ${word}; there is no such file or folder`);
}
