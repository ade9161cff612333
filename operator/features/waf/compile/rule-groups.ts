// A WAFController has no units of its own. Each WAF that names one of its rule groups gets the fields of that group.

import { type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import { type CellKind, type InputKind, levels, type Reader } from '#operator/compile/engine/graph.ts';
import type { Group } from '#operator/compile/engine/group.ts';
import { find, objects, type Parsed, type Place } from '#operator/compile/engine/inputs.ts';
import type { FilterExpansion } from '#operator/compile/hooks.ts';
import { takeValues } from '#operator/compile/pipelines/values.ts';
import { operatorNamespace } from '#operator/compile/tenancy/options.ts';
import { sharedObjectHint } from '#operator/compile/tenancy/shared-objects.ts';
import { diagnostic, type Diagnostic, type Facts } from '#proxy/common/contract/diagnostics.ts';
import { type Mapping, textOf } from '#proxy/common/primitives/mapping.ts';
import { ruleFindings, wafSchema } from '#proxy/filters/schemas.ts';

const kind = 'WAFController';

/**
 * The names of the controllers that define a rule group, oldest first. Key: `namespace/group`. Invalid controllers,
 * whose groups are unknown, are listed under their namespace alone.
 */
export const controllers: InputKind<Group<string> | null> = { name: 'waf-controllers', level: 0, absent: null };

/** Validates a controller's rules; it emits no units. Key: the object key. */
export const controllerCell: CellKind<Output> = {
  name: 'waf-controller',
  level: levels.pipelines,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<typeof kind> | null;
    const schema = wafSchema.expandsTo;
    if (parsed?.object == null || schema === undefined) return { units: [], diagnostics: parsed?.diagnostics ?? [] };
    const { source } = parsed;
    const found = parsed.object.spec.ruleGroups.flatMap(({ rules: spec }, index) => {
      const place = { object: source.origin, path: `spec.ruleGroups[${index}].rules` };
      const { missing, findings = [] } = takeValues(read, { schema, spec, source, place });
      return [...missing, ...findings, ...inlineFindings(spec, { ...place, path: `${place.path}.customRules` })];
    });
    return { units: [], diagnostics: [...parsed.diagnostics, ...found] };
  },
};

export const expansion: FilterExpansion = {
  kind: wafSchema.kind,
  expand(read, spec, { object, path }) {
    const field = ['ruleGroup', 'ruleGroupName'].find((name) => spec[name] !== undefined);
    const place = { object, path: `${path}.${field ?? 'customRules'}` };
    return field === undefined
      ? { spec, findings: inlineFindings(spec, place) }
      : withGroup(read, spec, { ...place, name: textOf(spec[field]) });
  },
};

/** A controller serves its own namespace, and one in the operator's namespace serves all. */
function withGroup(
  read: Reader,
  fields: Mapping,
  { name, ...place }: Place & { name: string },
): ReturnType<FilterExpansion['expand']> {
  const missing = (why: string, remedy: string, facts?: Facts) => ({
    missing: diagnostic('ControllerNotFound', place.object, place.path, {
      message: `${why}, so the pipeline answers 503; ${remedy}`,
      facts,
    }),
  });
  for (const namespace of [place.object.namespace, read.get(operatorNamespace, '')]) {
    const controller = (read.get(controllers, `${namespace}/${name}`) ?? read.get(controllers, namespace))?.first()
      ?.value;
    if (controller === undefined) continue;
    const found = find(read, kind, namespace, controller);
    const group = found?.object?.spec.ruleGroups.find((each) => each.name === name);
    if (found === null || group === undefined)
      return missing(`${kind} ${namespace}/${controller} has errors`, 'correct them', {
        related: `${kind}/${namespace}/${controller}`,
      });
    const spec = { ...fields, ...group.rules, loadOwaspCrs: group.loadOwaspCrs || group.rules.loadOwaspCrs === true };
    return { spec, source: found.source, findings: inlineFindings(spec, place) };
  }
  return missing(
    `no ${kind} has the rule group ${JSON.stringify(name)}`,
    `correct the name or create one${sharedObjectHint(read, 'waf.enabled', { isAlwaysRead: true })}`,
  );
}

/** Rules from a ConfigMap or a file are checked where their value is read. */
function inlineFindings({ customRules, mode }: Mapping, { object, path }: Place): Diagnostic[] {
  return ruleFindings(textOf(customRules), mode).map(([message, code]) => diagnostic(code, object, path, message));
}
