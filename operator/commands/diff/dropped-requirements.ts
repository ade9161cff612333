// Reports the GlobalFilters that a class or Gateway no longer requires. Comparing requests would miss that, because no
// request changes until the GlobalFilter is lost too.

import {
  formatRequirement,
  namesRequiredBy,
  readRequirements,
  requiredFiltersAnnotation,
} from '#operator/resources/required-filters.ts';
import { listOf, memberOf, textOf, tryJson } from '#proxy/common/primitives/mapping.ts';
import type { Input } from '../input/read-input.ts';
import { type Change, changeOf } from './change.ts';

type Side = Pick<Input, 'objects' | 'skipped'>;

/** `running` is set if the old state is a cluster, and has the options of its operator. */
export function droppedRequirements(before: Side, after: Side, running?: Input['compiler']): Change[] {
  const old = requirementsIn(before);
  if (running !== undefined)
    old.set(operatorTitle(running.className), running.ingress?.requiredFilters.map(formatRequirement).join() ?? '');
  return [...requirementsIn(after)].flatMap(([title, text]) => {
    const kept = readRequirements(text);
    const dropped = readRequirements(old.get(title)).filter(
      ({ scope, name }) => !namesRequiredBy(scope, kept).includes(name),
    );
    const differences = dropped.map(({ scope, name }) => ({
      kind: 'less-protected' as const,
      text: `lost: the requirement of GlobalFilter ${name}${scope === '' ? '' : ` for ${scope}`}`,
    }));
    return changeOf(differences, { example: title }) ?? [];
  });
}

/** The required filters as written, by the Gateway, the operator, or the file with a chart's values. */
function requirementsIn({ objects, skipped = [] }: Side): Map<string, string> {
  const found = new Map<string, string>();
  const add = (title: string, ...entries: unknown[]) =>
    found.set(title, [found.get(title), ...entries].map(textOf).join());
  for (const { kind, namespace, name, annotations } of objects)
    if (kind === 'Gateway') add(`Gateway ${namespace}/${name}`, annotations[requiredFiltersAnnotation]);
  for (const { content, relative } of skipped) {
    const document = tryJson(content);
    add(`the values in ${relative || 'the file'}`, ...listsNamed('requiredFilters', document).flat());
    for (const args of listsNamed('args', document).filter(([command]) => command === 'operator')) {
      const flag = (prefix: string) =>
        args
          .map(textOf)
          .findLast((arg) => arg.startsWith(prefix))
          ?.slice(prefix.length);
      add(operatorTitle(flag('--class-name=')), flag('--required-filters='));
    }
  }
  return found;
}

function operatorTitle(className = 'easegress'): string {
  return `the operator of class ${className}`;
}

/** Searches at any depth, because Helm, Flux and Argo CD each keep values in another place. */
function listsNamed(field: string, value: unknown): (readonly unknown[])[] {
  if (typeof value !== 'object' || value === null) return [];
  return [listOf(memberOf(value, field)), ...Object.values(value).flatMap((member) => listsNamed(field, member))];
}
