// Canaries of ingress-nginx as parts of the stable Ingress's route: a rule for each header or cookie, and weights for the rest.

import type { Route } from '#operator/dialects/ingress/nginx/annotations/route.ts';
import { anyHost, placeKey } from '#operator/dialects/ingress/compile/claims.ts';
import type { IngressBackend, IngressPath } from '#operator/dialects/ingress/resources/ingress.ts';
import { entries } from '#operator/resources/references.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import type { SurveyedHost } from './survey.ts';

export interface CanaryOfPath {
  readonly route: Readonly<Route>;
  readonly backend: IngressBackend;
}

/** The oldest canary Ingress of the namespace that declares the same path. */
export function canaryOf(
  { canaries }: SurveyedHost,
  namespace: string,
  host: string,
  path: IngressPath,
): CanaryOfPath | null {
  for (const { raw, spec } of canaries) {
    const paths = (spec.canaryRules ?? []).flatMap((rule) => ((rule.host || anyHost) === host ? rule.paths : []));
    const same = paths.find((other) => placeKey(other) === placeKey(path));
    if (raw.namespace === namespace && same !== undefined && spec.nginx !== null)
      return { route: spec.nginx.route, backend: same.backend };
  }
  return null;
}

const totalWeight = 1_000_000;

/**
 * Expands the stable Ingress's rule into one rule per canary condition. Their order keeps the precedence of
 * ingress-nginx.
 */
export function withCanary(rule: Mapping, { route }: CanaryOfPath, canaryRefs: readonly Mapping[]): Mapping[] {
  const stableRefs = entries(rule['backendRefs']);
  return (route.canary?.steps ?? []).map(({ when = [], do: actions }) => {
    const { chance, value = '', equals = '', matches } = when.at(-1) ?? {};
    if (chance !== undefined) {
      const share = Math.round(chance * totalWeight);
      const unit = share % 10_000 === 0 ? 10_000 : 1;
      const weighted = (refs: readonly Mapping[], weight: number): Mapping[] =>
        refs.map((ref) => ({ ...ref, weight: weight / unit }));
      return { ...rule, backendRefs: [...weighted(stableRefs, totalWeight - share), ...weighted(canaryRefs, share)] };
    }
    const headers = [headerMatch(value, equals.replaceAll('$$', '$'), matches)];
    return {
      ...rule,
      matches: entries(rule['matches']).map((match) => ({ ...match, headers })),
      backendRefs: actions[0]?.result === '' ? stableRefs : canaryRefs,
    };
  });
}

/** `variable` is `${http_NAME}` or `${cookie_NAME}`. The expressions of routes must match the whole value. */
function headerMatch(variable: string, equals: string, pattern: string | undefined): Mapping {
  const [, from, name = ''] = /^\$\{(http|cookie)_(.*)\}$/.exec(variable) ?? [];
  if (from === 'cookie')
    return {
      type: 'RegularExpression',
      name: 'Cookie',
      value: `(?:.*; *)?${name.replaceAll('.', '\\.')}=${equals}(?:;.*)?`,
    };
  return pattern === undefined
    ? { name, value: equals }
    : { type: 'RegularExpression', name, value: `.*(?:${pattern}).*` };
}
