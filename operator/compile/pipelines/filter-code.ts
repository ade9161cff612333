// Rules for values that are code: where modules may come from, and what replaces Rego source. Called by values.ts.

import { isBundle, unpack } from '#proxy/common/contract/bundled-code.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { ValueSource } from '#proxy/common/primitives/schema/sourced-text.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import { keyOf } from '#operator/resources/object.ts';
import { type CompiledRego, compiledRegoKey } from '#operator/resources/pipeline/rego.ts';
import { fleetInput } from '../listeners/fleet.ts';
import type { InputKind, Reader } from '../engine/graph.ts';
import { namedFiles, type Place } from '../engine/inputs.ts';

/** The only namespace of a cluster whose ConfigMaps may contain modules; `` = none. Key: ``. */
export const moduleNamespace: InputKind<string> = { name: 'module-namespace', level: 0, absent: '' };

/** Null if it is allowed. Write access to a folder of manifests implies permission to run code. */
export function moduleRefusal(
  read: Reader,
  { configMapKeyRef }: ValueSource,
  ownNamespace: string,
  { object, path }: Place,
): Diagnostic | null {
  if (configMapKeyRef === undefined || read.get(fleetInput, '') === null) return null;
  const allowed = read.get(moduleNamespace, '');
  const namespace = configMapKeyRef.namespace || ownNamespace;
  if (allowed !== '' && namespace === allowed) return null;
  const message =
    allowed === ''
      ? 'custom filters are disabled, so the pipeline answers 503; set `customFilters.enabled: true` in the values of the chart'
      : `ConfigMap ${namespace}/${configMapKeyRef.name} may not contain code, so the pipeline answers 503; use a ConfigMap in namespace ${allowed}`;
  return diagnostic('ModuleNotAllowed', object, path, message);
}

const secretDeclaration = /\bsecret['"]?\s*:\s*(?:true|!0)\b/;
/** Matches the word `secret`, or an import that could bring in the declaration of a secret field. */
const secretOrImport = /\bsecret\b|\b(?:import|require)\s*\(|\b(?:from|import)\s*['"](?!node:|easegress\/filter['"])/;

/**
 * Whether the module of a Custom filter declares a field with `secret: true`. The operator never runs modules, so this
 * function searches the module's text. That text does not show a declaration that is computed, or is part of a package.
 */
export function declaresSecrets(base64: string): 'yes' | 'no' | 'unknown' {
  const bytes = Buffer.from(base64, 'base64');
  try {
    const code = isBundle(bytes) ? unpack(bytes).code : fileText(bytes);
    if (secretDeclaration.test(code)) return 'yes';
    return secretOrImport.test(code) ? 'unknown' : 'no';
  } catch {
    // Proxies report the damaged bundle.
    return 'unknown';
  }
}

/** The compiled form of a Rego policy. Null if it has not been compiled, as during admission. */
export function compiledPolicy(
  read: Reader,
  source: { readonly base64: string; readonly secret: boolean },
  { object, path }: Place,
): { readonly base64: string; readonly cell: string } | Diagnostic | null {
  const cell = keyOf(compiledRegoKey(source.base64));
  // Type-safe because only sources/rego reports files with such keys.
  const compiled = read.get(namedFiles, cell) as CompiledRego | null;
  if (compiled === null) return null;
  if ('data' in compiled) return { base64: compiled.data, cell };
  const detail = source.secret || compiled.detail === undefined ? '' : ` (${compiled.detail})`;
  return diagnostic('PolicyNotCompiled', object, path, `${compiled.fault}${detail}; ${compiled.remedy}`);
}
