// Derives compile options from the operator's flags: file mode for a folder, the fleet's ports for a cluster.

import path from 'node:path';
import type { CompilerOptions } from '#operator/compile/options.ts';
import { withUsualNamespace } from '#operator/resources/documents.ts';
import { kindsOf, compileHooksOf } from '#operator/startup/combine.ts';
import { kinds, extensions } from '#operator/startup/extensions.ts';
import type { OperatorSettings } from './settings.ts';

export function compilerOptionsOf(settings: OperatorSettings, list = extensions): CompilerOptions {
  const {
    kubernetes,
    className,
    fleetPorts,
    tenancy,
    configMaps,
    customFiltersFrom,
    defaultCertificate: secret,
  } = settings;
  const known = list === extensions ? kinds : kindsOf(list);
  const core = {
    kinds: kubernetes ? known : withUsualNamespace(known, settings.namespace),
    hooks: compileHooksOf(list),
    operatorNamespace: settings.podNamespace,
    clusterDomain: settings.clusterDomain,
    namespaces: kubernetes ? settings.namespace : [],
    className,
    tenancy,
    configMaps,
    ...(secret === '' ? {} : { defaultCertificate: secret }),
  };
  const shared = list.reduce((all, { options }) => ({ ...options?.(settings), ...all }), core);
  if (!kubernetes) return { ...shared, portMode: 'files', ...ownPathsOf(settings) };
  const selfMade = secret === '' && fleetPorts.some(({ https }) => https);
  const fleet = {
    ports: fleetPorts,
    defaultCertificate: secret === '' ? null : secret,
    selfMade,
    http3: settings.http3,
  };
  return { ...shared, portMode: 'fleet', fleet, ...(customFiltersFrom === '' ? {} : { customFiltersFrom }) };
}

/** Commands that only compile objects have no `files`. */
function ownPathsOf({ files, stateDir, tokenFile }: OperatorSettings): Pick<CompilerOptions, 'ownPaths'> {
  if (files === '') return {};
  const state = [stateDir, tokenFile].filter((place) => place !== '').map((place) => path.resolve(place));
  return { ownPaths: { manifests: path.resolve(files), state } };
}
