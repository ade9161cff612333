// Compiles the findings of a BackendPolicy, and a verdict for each of its targets. A policy has no units of its own,
// because its settings become part of the units of the backends (apply.ts).

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { someOf } from '#proxy/common/primitives/text/wording.ts';
import { backendSettingsSchema, poolWith } from '#operator/resources/backend-policy.ts';
import type { PolicyTarget } from '#operator/resources/policy-target.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import { type Output, sameOutput } from '../engine/emit.ts';
import { type CellKind, levels, type Reader } from '../engine/graph.ts';
import { objects, type Parsed } from '../engine/inputs.ts';
import { judgeTargets, targetKey, type TargetVerdict } from '../targets.ts';
import { balancingOf, type Warn } from '../upstreams/balancing.ts';
import { healthOf } from '../upstreams/health-checks.ts';
import { valueWarnings } from '../upstreams/policy-warnings.ts';
import { standbyServiceNamed } from '../upstreams/standby.ts';
import { overrides, policiesOn } from './merge.ts';

const invalid: TargetVerdict = { reason: 'Invalid', message: 'The BackendPolicy has errors, so it has no effect.' };

/** The facts of this cell are the entries for `status.ancestors`. Key: the object key. */
export const backendPolicyCell: CellKind<Output> = {
  name: 'backend-policy',
  level: levels.routes,
  same: sameOutput,
  compute(key, read) {
    const parsed = read.get(objects, key) as Parsed<'BackendPolicy'> | null;
    if (parsed === null || parsed.object === null) return { units: [], diagnostics: parsed?.diagnostics ?? [] };
    const { origin } = parsed.source;
    const { targets, settings } = parsed.object.spec;
    const diagnostics = [...parsed.diagnostics, ...(settings === null ? [] : settingFindings(read, settings, origin))];
    const judged = judgeTargets(read, origin, targets, (target) => {
      const verdict = settings === null ? invalid : verdictAmongRivals(read, origin, target);
      if (verdict !== invalid && verdict.message !== '')
        diagnostics.push(diagnostic('PolicyConflict', origin, `spec.targetRefs[${target.index}]`, verdict.message));
      return verdict;
    });
    return { units: [], diagnostics: [...diagnostics, ...judged.diagnostics], facts: judged.ancestors };
  },
};

/**
 * Returns the findings that a pool with these settings would get. They are reported once on the policy, not on each
 * route.
 */
function settingFindings(read: Reader, configured: Mapping, origin: Origin): Diagnostic[] {
  const settings = backendSettingsSchema.parse(configured);
  const found: Diagnostic[] = [];
  const warn: Warn = (path, message) => {
    // The hash key is not useless yet, because a less specific policy may select a hashing algorithm.
    if (path === 'loadBalance.hashKey' && settings.loadBalance?.policy === undefined) return;
    found.push(diagnostic('PoolSettingIgnored', origin, `spec.${path}`, message));
  };
  const pool = poolWith(settings);
  balancingOf(pool, warn);
  healthOf(pool, warn);
  const { circuitBreaker, standby } = settings;
  const service = standby && standbyServiceNamed(read, standby.service, { object: origin, path: 'spec.standby' });
  if (service !== undefined && 'missing' in service) found.push(service.missing);
  if (circuitBreaker === undefined) return found;
  for (const [code, field, message] of valueWarnings({ ...circuitBreaker, name: '', kind: 'CircuitBreaker' }))
    found.push(diagnostic(code, origin, `spec.circuitBreaker.${field}`, message));
  return found;
}

/**
 * A policy is `Conflicted` if all of its fields are overridden by policies that have the same target and come first by
 * name.
 */
function verdictAmongRivals(read: Reader, origin: Origin, target: PolicyTarget): TargetVerdict {
  const all = policiesOn(read, targetKey(target, origin.namespace));
  const position = all.findIndex(({ source }) => sameValue(source.origin, origin));
  const fields = all[position]?.fields ?? [];
  const rivals = all.slice(0, position).filter((rival) => fields.some((field) => overrides(rival, field)));
  const [first] = rivals;
  if (first === undefined) return { reason: 'Accepted', message: '' };
  const lost = fields.filter((field) => rivals.some((rival) => overrides(rival, field)));
  const names = someOf(
    lost.map(({ path }) => `\`${formatPath(path)}\``),
    5,
  );
  const { namespace, name } = first.source.origin;
  const message = `BackendPolicy ${namespace}/${name} has the same target and comes first by name, so this policy does not set ${names.join(', ')}; keep each setting in only one of them`;
  return { reason: lost.length === fields.length ? 'Conflicted' : 'Accepted', message };
}
