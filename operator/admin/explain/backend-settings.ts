// The effective settings of an upstream to which BackendPolicies apply, each with the object that it comes from.

import type { Origin } from '#proxy/common/contract/units/units.ts';
import { isMapping } from '#proxy/common/primitives/mapping.ts';
import { redactedText, withoutSecrets } from '#proxy/common/primitives/schema/redact.ts';
import type { CompiledUnit, ConfiguredField } from '#operator/compile/result.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';

export interface EffectiveSetting {
  readonly upstream: string;
  /** Such as `retry.maxAttempts`. */
  readonly field: string;
  readonly value: string;
  readonly from: Origin;
}

/** Sorted by field. Empty if no policy applies. */
export function effectiveSettings(units: ReadonlyMap<string, CompiledUnit>, upstream: string): EffectiveSetting[] {
  return (units.get(upstream)?.settings?.fields ?? [])
    .map((written) => ({ upstream, field: formatPath(written.path), value: valueText(written), from: written.from }))
    .toSorted((a, b) => (a.field < b.field ? -1 : 1));
}

/** These fields of a health check are redacted, because they may contain credentials. */
const hiddenFields: ReadonlySet<string | undefined> = new Set(['headers', 'body', 'password']);

function valueText({ path, value }: ConfiguredField): string {
  if (isMapping(value)) return 'on';
  if (path[0] === 'healthCheck' && hiddenFields.has(path[1])) return redactedText;
  return withoutSecrets(typeof value === 'string' ? value : JSON.stringify(value));
}
