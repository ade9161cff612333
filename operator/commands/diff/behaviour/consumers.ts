// Compares the Consumers and Plans that a filter applies, one by one. Adding a Consumer is routine, so it is reported as
// `new-consumer`. If the new Consumer takes over another one's key or identity, it is reported as `other-protection`.

import type { AccessFields } from '#proxy/common/contract/access.ts';
import {
  type ConsumerContent,
  consumersContent,
  type PlanContent,
} from '#proxy/common/contract/units/consumers-unit.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { consumerAccess, planAccess } from '#proxy/filters/schemas.ts';
import { fieldChanges } from '#operator/compile/pipelines/field-changes.ts';
import type { Difference } from './settings.ts';

export interface Directory {
  readonly namespace: string;
  readonly consumers: ReadonlyMap<string, ConsumerContent>;
  readonly plans: ReadonlyMap<string, PlanContent>;
}

export function directoryDifferences(before: Directory, after: Directory): Difference[] {
  if (before.namespace !== after.namespace) {
    const text = `the Consumers of namespace ${after.namespace} replace those of ${before.namespace}`;
    return [{ kind: 'other-protection', text }];
  }
  return [...consumerDifferences(before, after), ...planDifferences(before, after)];
}

function consumerDifferences(before: Directory, after: Directory): Difference[] {
  const [oldHolders, newHolders] = [holdersIn(before), holdersIn(after)];
  return [...new Map([...before.consumers, ...after.consumers])].flatMap(([name, consumer]): Difference[] => {
    const title = `Consumer ${after.namespace}/${name}`;
    const [old, now] = [before.consumers.get(name), after.consumers.get(name)];
    if (old !== undefined && now !== undefined)
      return edited(title, { schema: consumersContent.shape.consumers.element, access: consumerAccess }, [old, now]);
    const holders = old === undefined ? oldHolders : newHolders;
    const [other] = credentialsOf(consumer).flatMap((one) => holders.get(one) ?? []);
    const verb = old === undefined ? 'is new' : 'is removed';
    if (other !== undefined)
      return [{ kind: 'other-protection', text: `${title} ${verb}, and shares a key or identity with ${other}` }];
    if (now === undefined) return [{ kind: 'other-filters', text: `${title} ${verb}` }];
    const plan = now.plan === undefined ? 'without a plan' : `with the plan ${now.plan}`;
    return [{ kind: 'new-consumer', text: `${title} ${verb}, ${plan}` }];
  });
}

function planDifferences(before: Directory, after: Directory): Difference[] {
  const named = new Set(Array.from(before.consumers.values(), ({ plan }) => plan));
  return [...new Map([...before.plans, ...after.plans]).keys()].flatMap((name): Difference[] => {
    const title = `Plan ${after.namespace}/${name}`;
    const [old, now] = [before.plans.get(name), after.plans.get(name)];
    if (old !== undefined && now !== undefined)
      return edited(title, { schema: consumersContent.shape.plans.element, access: planAccess }, [old, now]);
    // Consumers are refused while their Plan is missing.
    if (old === undefined && named.has(name))
      return [{ kind: 'other-protection', text: `${title} is new, and admits Consumers that were refused` }];
    return [{ kind: 'other-limits', text: `${title} ${old === undefined ? 'is new' : 'is removed'}` }];
  });
}

function edited(
  title: string,
  field: { readonly schema: Parameters<typeof fieldChanges>[0]['schema']; readonly access: AccessFields },
  [old, now]: readonly [object, object],
): Difference[] {
  if (sameValue(old, now)) return [];
  const changes = fieldChanges({ ...field, path: '' }, [old, now]);
  if (changes.length === 0) return [{ kind: 'other-filters', text: `${title} is allowed less` }];
  return changes.map(({ path, direction }) => {
    if (direction === 'unknown') return { kind: 'other-protection', text: `${title} changes: ${path}` };
    const text = direction === 'lost' ? `lost: ${path} of ${title}` : `${title} is allowed more: ${path}`;
    return { kind: 'less-protected', text };
  });
}

/** The name of a Consumer for each key and identity. */
function holdersIn({ consumers }: Directory): Map<string, string> {
  return new Map([...consumers.values()].flatMap((one) => credentialsOf(one).map((text) => [text, one.name] as const)));
}

function credentialsOf({ keys, identities }: ConsumerContent): string[] {
  return [...keys.map(({ digest }) => `key ${digest}`), ...identities.map((identity) => `identity ${identity}`)];
}
