// Whether `allowedRoutes` of a listener, or `allowedListeners` of a Gateway, admits a namespace.

import type { LabelSelector } from '#operator/dialects/gateway-api/resources/gateway.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { namespaceLabels } from '#operator/compile/engine/inputs.ts';

interface Allowed {
  readonly from: 'None' | 'Same' | 'All' | 'Selector';
  readonly selector?: LabelSelector | undefined;
}

export function allowsNamespace(
  read: Reader,
  { from, selector }: Allowed,
  { own, other }: { readonly own: string; readonly other: string },
): boolean {
  if (from === 'Selector') return selector !== undefined && selects(selector, namespaceLabels(read, other));
  return from === 'All' || (from === 'Same' && other === own);
}

function selects({ matchLabels, matchExpressions }: LabelSelector, labels: Readonly<Record<string, string>>): boolean {
  const valueOf = (key: string): string | undefined => (Object.hasOwn(labels, key) ? labels[key] : undefined);
  return (
    Object.entries(matchLabels).every(([key, value]) => valueOf(key) === value) &&
    matchExpressions.every(({ key, operator, values }) => {
      const value = valueOf(key);
      const isListed = value !== undefined && values.includes(value);
      return { In: isListed, NotIn: !isListed, Exists: value !== undefined, DoesNotExist: value === undefined }[
        operator
      ];
    })
  );
}
