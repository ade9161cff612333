// Changes that only take effect once another tool has rendered the repository. `diff` cannot judge them, so it names them.

import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { type Skipped, skipNote } from '../input/repository/skipped.ts';
import { variablesOf } from '../input/repository/variables.ts';
import type { State } from './behaviour/state.ts';

/**
 * Lists changes in skipped files. Without `before`, the old state is a cluster, so any patch or values file may differ.
 */
export function skippedEdits(before: readonly Skipped[] | undefined, after: readonly Skipped[]): string[] {
  const idOf = ({ relative, content }: Skipped): string => `${relative} ${content}`;
  const onlyIn = (some: readonly Skipped[], others: readonly Skipped[]): Skipped[] => {
    const known = new Set(others.map(idOf));
    return some.filter((one) => one.reason !== 'foreign' && !known.has(idOf(one)));
  };
  const edits =
    before === undefined
      ? onlyIn(after, []).filter(({ reason }) => reason !== 'kustomization' && reason !== 'release')
      : [...onlyIn(after, before), ...onlyIn(before, after)];
  const files = new Map(edits.toReversed().map((one) => [`${one.relative} ${one.reason}`, skipNote(one)]));
  const change = before === undefined ? 'may differ from the cluster' : 'changes';
  return [...files.values()]
    .toSorted()
    .map((file) => `${file} ${change}, but was skipped; compare the rendered manifests`);
}

/** Edits of objects with variables, and of the ConfigMaps and Secrets that have their values. */
export function variableEdits(before: State, after: State): string[] {
  const invalid = new Set([...before.invalid, ...after.invalid]);
  const isData = ({ kind }: RawObject): boolean => kind === 'ConfigMap' || kind === 'Secret';
  // In a valid object, `${name}` in lower case is more likely a group of a rewrite.
  const namesIn = (object: RawObject): string[] =>
    object.imported || isData(object) || 'source' in object.spec
      ? []
      : variablesOf(object)
          .flatMap((text) => /\w+/.exec(text) ?? [])
          .filter((name) => invalid.has(keyOf(object)) || name === name.toUpperCase());
  const used = [...new Set([...after.objects.values()].flatMap(namesIn))];
  const valuesOf = (object: RawObject | undefined) => ({
    ...mappingOf(object?.spec['data']),
    ...mappingOf(object?.spec['stringData']),
  });
  return [...new Map([...before.objects, ...after.objects])].flatMap(([key, object]) => {
    const [was, is] = [before.objects.get(key), after.objects.get(key)];
    if (sameValue([was?.spec, was?.annotations], [is?.spec, is?.annotations])) return [];
    const title = key.replace('/', ' ');
    const changed = isData(object) ? used.filter((name) => valuesOf(was)[name] !== valuesOf(is)[name]) : [];
    if (changed.length > 0)
      return [`${title} changes the variable ${changed.join(', ')}; compare the substituted manifests`];
    const hasVariables = [was ?? object, object].some((one) => namesIn(one).length > 0);
    return hasVariables ? [`${title} changes and has variables; compare the substituted manifests`] : [];
  });
}
