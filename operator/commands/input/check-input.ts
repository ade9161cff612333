// Evaluates objects using only compile and the clock: units, conditions, and findings with their locations. No proxy is
// involved, so the result says nothing about what is running.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { createCompiler } from '#operator/compile/compile.ts';
import { type CompiledUnit, unsendable } from '#operator/compile/result.ts';
import { errorsOf } from '#operator/control/admission/edit-validator.ts';
import { isOurs } from '#operator/resources/class-name.ts';
import { causesFirst } from '#operator/resources/validation/finding.ts';
import { keyOf, parseKey, type RawObject } from '#operator/resources/object.ts';
import { locationOf } from '#operator/control/sources/field-lines.ts';
import { statusesOf } from '#operator/startup/combine.ts';
import { kinds, extensions } from '#operator/startup/extensions.ts';
import type { ObjectStatus } from '#operator/control/status/object-status.ts';
import { createStatusTable } from '#operator/control/status/status.ts';
import { addAll } from '#proxy/common/primitives/collections.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import type { PlacedFinding } from './placed-finding.ts';
import { asChanges, type Input } from './read-input.ts';
import { withUndecided } from './repository/variables.ts';

export interface CheckResult {
  readonly units: ReadonlyMap<string, CompiledUnit>;
  /** Statuses by object key, for the kinds that have one. */
  readonly statuses: ReadonlyMap<string, ObjectStatus>;
  /** Findings for the requested objects, by object and with causes first. */
  readonly findings: readonly PlacedFinding[];
}

export function checkInput(input: Input, now: () => number): CheckResult {
  const compiler = createCompiler(input.compiler);
  const changes = asChanges(input.objects);
  const delta = compiler.update(changes);
  const table = createStatusTable({ kinds, statuses: statusesOf(extensions), now });
  table.update({ objects: changes, delta });
  const findings: PlacedFinding[] = [...input.places];
  const unsent = Map.groupBy(unsendableOf(compiler.units().values()), ({ object }) => keyOf(object));
  const real = input.objects.filter((object) => input.assumed?.includes(object) !== true);
  const byName = Map.groupBy(real, ({ kind, name }) => `${kind}/${name}`);
  for (const object of input.objects.toSorted(causesFirst)) {
    const key = keyOf(object);
    if (!input.checked.has(key)) continue;
    // Time-dependent findings come from the status. Kinds without one have only compile's findings.
    const found = table.all.get(key)?.diagnostics ?? compiler.diagnostics().get(key) ?? [];
    addAll(
      findings,
      [...found, ...(unsent.get(key) ?? [])].map((one) => ({
        ...withNamesakes(one, byName),
        location: locationOf(object, one.path),
      })),
    );
  }
  return { units: compiler.units(), statuses: table.all, findings };
}

/**
 * Charts often write the namespace into only some of their objects. An object's status has no such hint, because it would
 * tell one tenant about the objects of another.
 */
function withNamesakes(finding: Diagnostic, byName: ReadonlyMap<string, readonly RawObject[]>): Diagnostic {
  const { isMissing, related } = finding.facts ?? {};
  if (isMissing !== true || related === undefined) return finding;
  const { kind, namespace, name } = parseKey(related);
  const others = (byName.get(`${kind}/${name}`) ?? []).filter((other) => other.namespace !== namespace);
  if (others.length === 0) return finding;
  const places = someOf(
    others.map((other) => other.namespace),
    3,
  ).join(', ');
  const remedy = others.some(({ location }) => location !== '')
    ? '; objects that state no namespace go into that of `-n`'
    : '';
  return { ...finding, message: `${finding.message} (one of that name exists in ${places}${remedy})` };
}

/** For manifests that other tools complete before they are applied. What depends on those tools is no error. */
export function checkRepository(input: Input, now: () => number): CheckResult {
  const checked = checkInput(input, now);
  const assumed = new Set(input.assumed?.map(keyOf));
  // The content of an assumed object is made up, so findings about it mean nothing.
  const isReal = ({ code, facts }: Diagnostic): boolean =>
    code === 'CrossNamespaceReference' || !assumed.has(facts?.related ?? '');
  return { ...checked, findings: withUndecided(checked.findings.filter(isReal), input.objects) };
}

/** Adds the locations to findings that compile has not made, and leaves out those of objects that are not checked. */
export function placed(found: readonly Diagnostic[], { objects, checked }: Input): PlacedFinding[] {
  const byKey = new Map(objects.map((object) => [keyOf(object), object]));
  return found.flatMap((one) => {
    const object = byKey.get(keyOf(one.object));
    return object === undefined || !checked.has(keyOf(object))
      ? []
      : { ...one, location: locationOf(object, one.path) };
  });
}

/** If several overlays define an object, only the first is compiled. This validates the fields of the others. */
export function variantErrors({ skipped = [], compiler }: Input): PlacedFinding[] {
  return skipped.flatMap(({ object }) => {
    if (object === undefined || !isOurs(object, compiler)) return [];
    const found = withUndecided(errorsOf(object, compiler), [object]);
    return found.map((one) => ({ ...one, location: object.location }));
  });
}

/** The findings that publish would report for these units. */
function unsendableOf(units: Iterable<CompiledUnit>): Diagnostic[] {
  return Array.from(units, unsendable).filter((reason) => reason !== null);
}

export function hasErrors(findings: readonly Diagnostic[]): boolean {
  return findings.some(({ severity }) => severity === 'error');
}
