// Functions of the operator's core with the product's extensions filled in, and with the options of a folder by default.

import * as compiler from '#operator/compile/compile.ts';
import type * as compilerOptions from '#operator/compile/options.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import { accessRulesOf, type AccessRule } from '#operator/kubernetes/access.ts';
import type { DocumentReading } from '#operator/resources/document-reading.ts';
import * as documents from '#operator/resources/documents.ts';
import type { ReadOptions } from '#operator/resources/kind.ts';
import type { RawObject } from '#operator/resources/object.ts';
import * as parsing from '#operator/resources/validation/parse-object.ts';
import * as redaction from '#operator/resources/redacted.ts';
import { referencesOf } from '#operator/resources/references.ts';
import * as files from '#operator/control/sources/files.ts';
import type { ObjectSource } from '#operator/control/sources/object-event.ts';
import { statusesOf, compileHooksOf } from '#operator/startup/combine.ts';
import { extensions, kinds } from '#operator/startup/extensions.ts';
import type { Condition } from '#operator/control/status/conditions.ts';
import * as status from '#operator/control/status/status.ts';

type Without<T, K extends PropertyKey> = T extends unknown ? Omit<T, K> : never;
export type TestOptions = Without<compilerOptions.CompilerOptions, 'kinds' | 'hooks'>;

export function optionsOf(options: TestOptions = { portMode: 'files' }): compilerOptions.CompilerOptions {
  return { kinds, hooks: compileHooksOf(extensions), ...options };
}

export function createCompiler(options?: TestOptions): compiler.Compiler {
  return compiler.createCompiler(optionsOf(options));
}

export function compile(all: readonly RawObject[], options?: TestOptions): CompileDelta {
  return compiler.compile(all, optionsOf(options));
}

export function parseObject(raw: RawObject, options: Partial<ReadOptions> = {}): parsing.ParseResult {
  return parsing.parseObject(raw, { kinds, portMode: 'files', ...options });
}

export function readDocument(value: unknown, location: string): DocumentReading {
  return documents.readDocument(value, location, kinds);
}

export function redactedObject(object: RawObject): unknown {
  return redaction.redactedObject(object, kinds);
}

export function fileSource(place: string, options: Partial<files.FileSourceOptions> = {}): ObjectSource {
  return files.fileSource(place, { kinds, ...options });
}

export function createStatusTable(
  now: () => number,
  stored: (key: string) => readonly Condition[] = () => [],
  ...running: readonly status.KindStatus[]
): status.StatusTable {
  return status.createStatusTable({ kinds, statuses: [...statusesOf(extensions), ...running], now, stored });
}

/** `namespace/name` of the Secrets that the object makes the operator fetch. */
export function secretReferences(object: RawObject, options: Partial<ReadOptions> = {}): string[] {
  return referred('Secret', object, options);
}

export function configMapReferences(object: RawObject, options: Partial<ReadOptions> = {}): string[] {
  return referred('ConfigMap', object, options);
}

function referred(kind: string, object: RawObject, options: Partial<ReadOptions>): string[] {
  const keys = referencesOf(object, { kinds, portMode: 'fleet', configMaps: true, ...options });
  return keys.flatMap((key) => (key.startsWith(`${kind}/`) ? key.slice(kind.length + 1) : []));
}

const added = extensions.flatMap(({ rbac = [] }) => rbac);
const rulesOf = (wanted?: string): AccessRule[] => added.filter(({ feature }) => feature === wanted);

/** The rules without those of optional dialects and features. */
export const accessRules = accessRulesOf(kinds, rulesOf());
export const gatewayRules = rulesOf('gatewayAPI');
export const knativeRules = rulesOf('knative');
export const registryRules = rulesOf('registries');
export const mqttRules = rulesOf('mqtt');
export const aiRules = rulesOf('aiGateway');
export const acmeRules = rulesOf('acme');
export const consumerRules = rulesOf('consumers');
export const wafRules = rulesOf('waf');
