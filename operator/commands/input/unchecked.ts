// Notes about what `validate` could not check. They are printed with the result, so that users do not rely too much on "0 errors".

import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import { PolicyIndex } from '#operator/control/sources/rego/policy-index.ts';
import { keyOf, titleOf } from '#operator/resources/object.ts';
import type { CheckResult } from './check-input.ts';
import type { Input } from './read-input.ts';

/** One sentence for each thing that was not checked. `notOurs`: how many of the objects belong to other gateways. */
export function uncheckedNotes(input: Input, result: CheckResult, notOurs: number): string[] {
  if (input.checked.size === notOurs) return ['nothing was checked, because no object of this gateway was read'];
  return [...leftToProxies(input, result), ...uncompiledPolicies(input)];
}

/** With a cluster, a missing `opa` on this machine only causes a note, because the cluster's operator compiles the policies. */
function uncompiledPolicies({ objects, keys, checked }: Input): string[] {
  const index = new PolicyIndex();
  index.apply(objects.map((object) => ({ type: 'upsert', object })));
  const uses = index.uses().filter(({ key }) => !keys.includes(keyOf(key)));
  const owners = [...new Set(uses.map(({ user }) => keyOf(user)))].filter((key) => checked.has(key));
  if (owners.length === 0) return [];
  return [`Rego policies were not compiled, because \`opa\` cannot run here (${someOf(owners, 3).join(', ')})`];
}

function leftToProxies({ checked }: Input, { units }: CheckResult): string[] {
  const objectsByCheck = new Map<string, Set<string>>();
  for (const { unit } of units.values()) {
    const [origin] = unit.origins;
    if (unit.kind !== 'pipeline' || origin === undefined || !checked.has(keyOf(origin))) continue;
    for (const { kind, spec } of unit.content.filters) {
      const schema = filterSchemas.get(kind);
      const check = (schema?.expandsTo ?? schema)?.checkedOnLoad?.(spec) ?? '';
      if (check !== '') objectsByCheck.getOrInsertComputed(check, () => new Set()).add(titleOf(origin));
    }
  }
  return Array.from(
    objectsByCheck,
    ([check, objects]) =>
      `only a proxy can check ${check} (${someOf([...objects], 3).join(', ')}); \`easegress test\` starts one`,
  );
}
