// Creates units. `inputs` is the hash of the specs of a unit's source objects. With it, status can tell an edit that did not
// change the unit from one that no proxy has received yet.

import { Compactor } from '#proxy/common/primitives/compact.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { measureUnit } from '#proxy/common/contract/units/hash.ts';
import type { AnyUnit, Origin, UnitContent, UnitKind } from '#proxy/common/contract/units/units.ts';
import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import type { CompiledUnit } from '../result.ts';

/** An object that a unit comes from. */
export interface Source {
  readonly origin: Origin;
  /** Hash of its spec. */
  readonly inputs: string;
}

/** The result of compiling one object. */
export interface Output {
  readonly units: readonly CompiledUnit[];
  readonly diagnostics: readonly Diagnostic[];
  /** It has units, but none of its paths serves a request: they are closed, or other objects take precedence. */
  readonly idle?: boolean;
  /**
   * Plain data for the extension that owns the kind, for example for its status. The core passes it on, and only reads
   * the members `expiring` and `certificates` (control/status/expiry.ts).
   */
  readonly facts?: object | undefined;
}

/** Shared by outputs that exist by the thousand. */
export const noFindings: readonly Diagnostic[] = [];

const compactor = new Compactor();
/** Larger units are rare and share little with each other. */
const maxCompactedBytes = 16 * 1024;

/** `content` must not be changed afterwards, because other units may share its parts. */
export function emit<K extends UnitKind>(
  kind: K,
  name: string,
  content: UnitContent<K>,
  sources: readonly [Source, ...Source[]],
): CompiledUnit {
  const origins = sources.map(({ origin }) => origin);
  const { hash, bytes } = measureUnit(kind, name, content, origins);
  const kept = bytes > maxCompactedBytes ? content : compactor.compact(kind, content);
  const unit = { kind, name, hash, origins: compactor.compact('origins', origins), content: kept };
  // The signature ensures that K and its content match, which the union type cannot express.
  return { unit: unit as AnyUnit, inputs: inputsOf(sources), bytes };
}

/** Like emit(), but reuses `former` if the content is equal: an edit usually changes one of many rules. */
export function emitOver<K extends UnitKind>(
  former: CompiledUnit | undefined,
  ...made: [kind: K, name: string, content: UnitContent<K>, sources: readonly [Source, ...Source[]]]
): CompiledUnit {
  const [, name, content, sources] = made;
  if (former?.unit.name !== name || !sameValue(former.unit.content, content)) return emit(...made);
  const origins = sources.map(({ origin }) => origin);
  return sameValue(former.unit.origins, origins) ? { ...former, inputs: inputsOf(sources) } : emit(...made);
}

function inputsOf(sources: readonly [Source, ...Source[]]): string {
  return sources.length === 1 ? sources[0].inputs : digest(sources.map((source) => source.inputs));
}

/** Hash of an object's spec. Hashes of rules are cached, because an edit usually changes one of many. */
export function specDigest(spec: Readonly<Record<string, unknown>>): string {
  const { rules } = spec;
  if (!Array.isArray(rules)) return digest(spec);
  const { rules: _rules, ...rest } = spec;
  return digest([rest, rules.map(rules.length > 1 ? ruleDigest : digest)]);
}

const ruleDigests = new WeakMap<object, string>();

function ruleDigest(rule: unknown): string {
  if (typeof rule !== 'object' || rule === null) return digest(rule);
  const known = ruleDigests.get(rule);
  if (known !== undefined) return known;
  const made = digest(rule);
  ruleDigests.set(rule, made);
  return made;
}

/** 128-bit hash of any value, in hex. */
export function digest(value: unknown): string {
  return shortDigest(canonicalJson(value));
}

export function sameUnit(a: CompiledUnit, b: CompiledUnit): boolean {
  if (a === b) return true;
  return (
    a.unit.name === b.unit.name &&
    a.unit.hash === b.unit.hash &&
    a.inputs === b.inputs &&
    sameValue(a.settings, b.settings) &&
    sameValue(a.filterOrigins, b.filterOrigins)
  );
}

export function sameOutput(a: Output, b: Output): boolean {
  return (
    a.units.length === b.units.length &&
    a.units.every((unit, i) => sameUnit(unit, b.units[i] as CompiledUnit)) &&
    sameValue(a.diagnostics, b.diagnostics) &&
    a.idle === b.idle &&
    sameValue(a.facts, b.facts)
  );
}
