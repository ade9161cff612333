// The environment of an inline function, with the current values from Secrets and ConfigMaps. The order is the same as
// in a Pod: `envFrom`, then `env`, and later entries win.

import type { FunctionTemplate } from '../resources/template.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { valueIn } from '#operator/compile/pipelines/value-units.ts';
import { missingRemedies } from '#operator/compile/pipelines/values.ts';
import { placeholderFor } from '#operator/compile/unread.ts';
import type { ObjectKey } from '#operator/resources/object.ts';
import type { Statement } from '#proxy/common/contract/diagnostics.ts';
import { tryFileText } from '#proxy/common/primitives/text/file-text.ts';
import { notFound, about } from '#operator/compile/tenancy/references.ts';

export interface MissingValue extends Statement {
  readonly path: string;
}

export interface Environment {
  readonly env: Record<string, string>;
  /** The variables whose values come from Secrets. */
  readonly secretEnv: string[];
  /** Inputs of the objects that it was read from. */
  readonly inputs: readonly string[];
  readonly missing: readonly MissingValue[];
  /** The keys of `envFrom` that are not text. The function may not need them, as with a keystore beside its password. */
  readonly skipped: readonly MissingValue[];
}

type ValueKind = 'Secret' | 'ConfigMap';

export function environmentOf(
  read: Reader,
  owner: ObjectKey,
  template: Pick<FunctionTemplate, 'env' | 'envFrom'>,
): Environment {
  const { namespace } = owner;
  const env = new Map<string, string>();
  const secretEnv = new Set<string>();
  const inputs: string[] = [];
  const missing: MissingValue[] = [];
  const skipped: MissingValue[] = [];
  const isUnread = (kind: ValueKind, name: string): boolean => {
    const placeholder = placeholderFor(read, owner, { kind, namespace, name });
    if (placeholder !== null) env.set(placeholder, '');
    return placeholder !== null;
  };
  for (const [index, { prefix = '', secretRef, configMapRef }] of template.envFrom.entries()) {
    const reference = secretRef ?? configMapRef;
    if (reference === undefined) continue;
    const kind = secretRef === undefined ? 'ConfigMap' : 'Secret';
    if (isUnread(kind, reference.name)) continue;
    const found = find(read, kind, namespace, reference.name);
    if (found !== null && found.object !== null) {
      inputs.push(found.source.inputs);
      for (const key of keysOf(found.object)) {
        const text = textOf(valueIn(found.object, key) ?? '', { kind, namespace, name: reference.name, key });
        if (typeof text !== 'string') skipped.push({ path: `spec.envFrom[${index}]`, ...text });
        else env.set(prefix + key, text);
        if (kind === 'Secret' && typeof text === 'string') secretEnv.add(prefix + key);
      }
    } else if (reference.optional !== true) {
      missing.push({ path: `spec.envFrom[${index}]`, ...absent(kind, namespace, reference.name) });
    }
  }
  for (const [index, { name, value = '', valueFrom = {} }] of template.env.entries()) {
    const reference = valueFrom.secretKeyRef ?? valueFrom.configMapKeyRef;
    const kind = valueFrom.secretKeyRef === undefined ? 'ConfigMap' : 'Secret';
    if (reference !== undefined && isUnread(kind, reference.name)) continue;
    if (reference === undefined) {
      inputs.push('');
      env.set(name, value);
      continue;
    }
    const found = entryOf(read, kind, { ...reference, namespace });
    if ('fault' in found && reference.optional === true) continue;
    const text = 'fault' in found ? found.fault : textOf(found.base64, { ...reference, kind, namespace });
    if ('inputs' in found) inputs.push(found.inputs);
    if (typeof text !== 'string') missing.push({ path: `spec.env[${index}].valueFrom`, ...text });
    else env.set(name, text);
    if (kind === 'Secret') secretEnv.add(name);
  }
  return { env: Object.fromEntries(env), secretEnv: [...secretEnv].toSorted(), inputs, missing, skipped };
}

/** The value under one key of a Secret or ConfigMap. */
export function entryOf(
  read: Reader,
  kind: ValueKind,
  { namespace, name, key }: { readonly namespace: string; readonly name: string; readonly key: string },
): { readonly base64: string; readonly inputs: string } | { readonly fault: Statement } {
  const found = find(read, kind, namespace, name);
  if (found === null || found.object === null) return { fault: absent(kind, namespace, name) };
  const base64 = valueIn(found.object, key);
  if (base64 !== null) return { base64, inputs: found.source.inputs };
  const message = `${kind} ${namespace}/${name} has no key ${JSON.stringify(key)}; add it or correct the name`;
  return { fault: about(`${kind}/${namespace}/${name}`, message) };
}

function absent(kind: ValueKind, namespace: string, name: string): Statement {
  return notFound(`${kind}/${namespace}/${name}`, { effect: ' or is invalid', remedy: missingRemedies[kind] });
}

function keysOf(object: TypedObject<ValueKind>): string[] {
  return Object.keys(
    object.kind === 'Secret' ? { ...object.spec.data, ...object.spec.stringData } : (object.spec.data ?? {}),
  );
}

function textOf(
  base64: string,
  { kind, namespace, name, key }: ObjectKey & { readonly key: string },
): string | Statement {
  const text = tryFileText(Buffer.from(base64, 'base64'), `key ${JSON.stringify(key)} of ${kind} ${namespace}/${name}`);
  return typeof text === 'string' ? text : about(`${kind}/${namespace}/${name}`, text.message);
}
