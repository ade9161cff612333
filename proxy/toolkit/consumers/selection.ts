// Which Consumers a selector admits, and which models a name covers. The operator's warnings use the same rules as proxies.

import type { ConsumerContent } from '#proxy/common/contract/units/consumers-unit.ts';
import type { ConsumerSelector } from './schema.ts';

/** Without a selector, every Consumer is selected. */
export function isSelected(consumer: Pick<ConsumerContent, 'plan' | 'labels'>, selector: ConsumerSelector): boolean {
  if (selector === undefined) return true;
  const { plans, matchLabels = {} } = selector;
  const hasLabels = Object.entries(matchLabels).every(([name, value]) => consumer.labels?.[name] === value);
  return hasLabels && (plans?.includes(consumer.plan ?? '') ?? true);
}

export function matchesModel(pattern: string, name: string): boolean {
  return pattern.endsWith('*') ? name.startsWith(pattern.slice(0, -1)) : name === pattern;
}
