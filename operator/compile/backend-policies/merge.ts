// Finds the BackendPolicies of a backend and merges them. The most specific policy wins, field by field:
//
//   class or Gateway < listener < Service < port of the Service < Ingress or route < rule of the route
//
// Among the policies of one target, the first by name wins. apply.ts puts the result into a pool.

import type { Origin } from '#proxy/common/contract/units/units.ts';
import { isMapping, type Mapping } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type BackendSettings, mergedSettingsSchema, type SettingName } from '#operator/resources/backend-policy.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { Source } from '../engine/emit.ts';
import { type CellKind, type InputKind, levels, type Reader } from '../engine/graph.ts';
import type { Group } from '../engine/group.ts';
import type { AddClaim } from '../options.ts';
import type { ConfiguredField } from '../result.ts';
import { attachments, isGeneralTarget, mayTarget, targetKey } from '../targets.ts';
import { portNamed, backendService, type ServiceReference } from '../tenancy/references.ts';

interface AttachedPolicy {
  readonly source: Source;
  readonly fields: readonly ConfiguredField[];
  readonly unset: readonly SettingName[];
}

export interface MergedPolicies {
  /** The merged settings, completed with the defaults of the schema. */
  readonly settings: BackendSettings;
  readonly fields: readonly ConfiguredField[];
  /** The settings that some of the policies do not inherit. */
  readonly unset: readonly SettingName[];
  readonly sources: readonly Source[];
}

/** The valid policies of one target, sorted by name. Key: the result of targetKey(). */
const policyClaims: InputKind<Group<AttachedPolicy> | null> = { name: 'backend-policies', level: 0, absent: null };

export function claimTargets({ name, namespace, spec }: TypedObject<'BackendPolicy'>, source: Source, add: AddClaim) {
  if (spec.settings === null) return;
  const value = { source, fields: fieldsOf(spec.settings, source.origin), unset: spec.unset };
  const member = `${name} ${namespace}`;
  for (const key of new Set(spec.targets.map((target) => targetKey(target, namespace)))) {
    add(policyClaims, { key, member, value });
    if (!isGeneralTarget(key)) add(attachments, { key: objectOf(key), member: `${member} ${key}`, value: name });
  }
}

/** The object key of a target other than a class. */
function objectOf(target: string): string {
  return target.split('/', 3).join('/');
}

/** The policies of one target, the strongest first. */
export function policiesOn(read: Reader, target: string): AttachedPolicy[] {
  const all = Array.from(read.get(policyClaims, target)?.entries() ?? [], ([, policy]) => policy);
  return all.filter(({ source }) => mayTarget(read, target, source.origin.namespace));
}

/** Returns the keys of the targets that have a policy, in the order given. */
export function targetsWithPolicies(read: Reader, keys: readonly string[]): string[] {
  const mayHave = (key: string): boolean => isGeneralTarget(key) || read.get(attachments, objectOf(key)) !== null;
  return [...new Set(keys)].filter((key) => mayHave(key) && read.get(hasPoliciesCell, key));
}

/**
 * Whether a target has policies. This is a separate cell, so that editing a policy only recompiles the backends that
 * the policy applies to. Key: the result of targetKey().
 */
const hasPoliciesCell: CellKind<boolean> = {
  name: 'has-backend-policies',
  level: levels.lookups,
  same: Object.is,
  compute: (target, read) => policiesOn(read, target).length > 0,
};

/**
 * Returns the target keys of a Service and of its port, in that order. `home` applies if the reference has no
 * namespace.
 */
export function serviceTargets(read: Reader, reference: ServiceReference, home: string): string[] {
  const namespace = reference.namespace || home;
  const whole = { kind: 'Service', name: reference.name } as const;
  const spec = backendService(read, namespace, reference);
  if (spec === undefined) return [];
  const sectionName = portNamed(spec, reference.port)?.name;
  return [whole, { ...whole, sectionName }].map((target) => targetKey(target, namespace));
}

/** Merges the policies of `targets`, which must be ordered from the least to the most specific. */
export function mergedPolicies(read: Reader, targets: readonly string[]): MergedPolicies {
  return read.get(mergedCell, JSON.stringify(targets));
}

/**
 * Caches each merge, because thousands of backends share a few combinations of targets. Key: the list of targets as
 * JSON.
 */
const mergedCell: CellKind<MergedPolicies> = {
  name: 'merged-backend-policies',
  level: levels.objects,
  same: sameValue,
  compute(key, read) {
    // Type-safe because only mergedPolicies() makes these keys.
    const policies = (JSON.parse(key) as string[]).flatMap((target) => policiesOn(read, target).toReversed());
    let fields: ConfiguredField[] = [];
    for (const policy of policies) {
      const kept = fields.filter((field) => !overrides(policy, field));
      fields = [...kept, ...policy.fields];
    }
    // This cannot throw: each field was valid in its own policy, and the first policy with a mapping has its required
    // fields.
    const settings = mergedSettingsSchema.parse(mappingFrom(fields));
    const unset = policies.flatMap((policy) => policy.unset);
    return { settings, fields, unset, sources: [...new Set(policies.map(({ source }) => source))] };
  },
};

/** Whether `policy` replaces or removes a field of a weaker policy. */
export function overrides({ fields, unset }: AttachedPolicy, { path }: ConfiguredField): boolean {
  if (unset.some((name) => name === path[0])) return true;
  return fields.some((field) => isSameField(field.path, path) || isOfOtherProtocol(field.path, path));
}

/** For each field that chooses the protocol of a health check, the fields that only fit the other protocol. */
const fieldsOfOtherProtocol = new Map([
  ['uri', ['grpc']],
  ['grpc', ['uri', 'method', 'body', 'match', 'protocol']],
]);

/** A health check that mixes HTTP and gRPC could never pass, and would take all servers out of the pool. */
function isOfOtherProtocol([setting, chosen = '']: readonly string[], [other, field = '']: readonly string[]): boolean {
  if (setting !== 'healthCheck' || other !== setting) return false;
  return fieldsOfOtherProtocol.get(chosen)?.includes(field) === true;
}

/**
 * Ignores letter case, because a step may be a header name. No two fields of the schema differ in letter case alone.
 */
function isSameField(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((step, at) => step.toLowerCase() === b[at]?.toLowerCase());
}

/** Flattens nested mappings into one entry for each leaf field. A list counts as one value. */
export function fieldsOf(mapping: Mapping, from: Origin, above: readonly string[] = []): ConfiguredField[] {
  return Object.entries(mapping).flatMap(([name, value]) => {
    if (value === undefined) return [];
    const path = [...above, name];
    return isMapping(value) && Object.keys(value).length > 0 ? fieldsOf(value, from, path) : [{ path, value, from }];
  });
}

/** The reverse of fieldsOf(). A field whose value is an empty mapping creates that mapping, but does not clear it. */
function mappingFrom(fields: readonly ConfiguredField[], depth = 0): Mapping {
  const inner = fields.filter(({ path }) => path.length > depth);
  return Object.fromEntries(
    Array.from(
      Map.groupBy(inner, ({ path }) => path[depth]),
      ([name, group]) => {
        const leaf = group.find(({ path, value }) => path.length === depth + 1 && !isMapping(value));
        return [name, leaf === undefined ? mappingFrom(group, depth + 1) : leaf.value];
      },
    ),
  );
}
