// A canary is a second Ingress with the same host and path, whose backend gets some of the requests. It has no routes of its
// own: the pipeline of the stable Ingress chooses between the two backends, so its protections apply to both.

import { literal, type Condition, type PoolFields } from '#proxy/filters/schemas.ts';
import { type Feature, works } from '../feature.ts';
import type { Annotations, Keys } from '../keys.ts';
import { originOf, type Step, withOrigin } from '../origins.ts';
import type { Route } from '../route.ts';
import { cookieDeletion } from './balancing.ts';
import { parseFlag, regexpProblem } from '../values.ts';

const details = {
  'canary-by-header': works(),
  'canary-by-header-value': works(),
  'canary-by-header-pattern': works(),
  'canary-by-cookie': works(),
  'canary-weight': works(),
  'canary-weight-total': works(),
  'affinity-canary-behavior': works(),
};

export const canaries: Feature = {
  title: 'Canaries',
  keys: { canary: works(), ...details },
  read(keys, route) {
    if (keys.flag('canary') !== true) return keys.unused(Object.keys(details), 'it needs `canary: "true"`');
    const cookie = keys.matching('canary-by-cookie', name, 'the name of a cookie');
    const total = Math.max(100, keys.count('canary-weight-total') ?? 100);
    const chance = Math.min(1, (keys.count('canary-weight') ?? 0) / total);
    route.canary = {
      steps: [
        ...withOrigin(originOf('canary-by-header', 'canary'), headerSteps(keys)),
        ...withOrigin(
          originOf('canary-by-cookie', 'canary'),
          cookie === undefined ? [] : alwaysOrNever(`\${cookie_${cookie}}`),
        ),
        { ...toCanary({ chance }), origin: originOf(chance > 0 ? 'canary-weight' : 'canary', 'canary') },
      ],
      sticky: keys.choice('affinity-canary-behavior', ['sticky', 'legacy']) !== 'legacy',
      hasWeight: chance > 0,
    };
  },
};

export function isCanary(configured: Annotations): boolean {
  return parseFlag((configured['canary'] ?? '').trim()) === true;
}

export function appliesToCanary(key: string): boolean {
  return /^(canary|affinity-canary-behavior|load-balance|upstream-hash-by)/.test(key);
}

/** Steps that yield `result0` for the canary's requests. A client with an affinity cookie stays on its backend. */
export function canaryChoice(
  { affinity }: Readonly<Route>,
  { canary }: Readonly<Route>,
  {
    cookiePath,
    stableLacksPods,
  }: { readonly cookiePath?: string | undefined; readonly stableLacksPods?: true | undefined },
): Step[] {
  if (canary === null) return [];
  if (affinity === null || !canary.sticky) return canary.steps;
  const onStable = { value: `\${cookie_${affinity.cookie}}` };
  const onCanary = { value: `\${cookie_${affinity.cookie}-canary}` };
  if (stableLacksPods !== true || !canary.hasWeight) return [toStable(onStable), toCanary(onCanary), ...canary.steps];
  // The cookie of the stable backend is deleted, so that its sessions do not move back when it has Pods again.
  const deletion = { name: 'Set-Cookie', value: literal(cookieDeletion(affinity, cookiePath)), append: true };
  return [
    { when: [onStable], do: [{ responseHeader: deletion }] },
    toCanary(onCanary),
    ...canary.steps,
    toCanary(onStable),
  ];
}

export function canaryPool(stable: Readonly<Route>, canary: Readonly<Route>): PoolFields {
  const { loadBalance } = canary.pool;
  return loadBalance === undefined ? stable.pool : { ...stable.pool, loadBalance };
}

const name = /^[\w.-]{1,256}$/;

function headerSteps(keys: Keys): Step[] {
  const header = keys.matching('canary-by-header', name, 'the name of a header');
  const [exact, pattern] = ['canary-by-header-value', 'canary-by-header-pattern'];
  if (header === undefined) {
    keys.unused([exact, pattern], 'it needs `canary-by-header`');
    return [];
  }
  const value = `\${http_${header}}`;
  const equals = keys.line(exact);
  if (equals !== undefined) {
    keys.unused([pattern], `\`${exact}\` takes precedence`);
    return [toCanary({ value, equals: literal(equals) })];
  }
  const matches = keys.text(pattern);
  if (matches === undefined) return alwaysOrNever(value);
  const problem = regexpProblem(matches);
  if (problem === '') return [toCanary({ value, equals: '', not: true }, { value, matches })];
  keys.setVerdict(pattern, 'unsupported', `the expression ${problem}; write it in RE2 syntax`);
  return [];
}

function alwaysOrNever(value: string): Step[] {
  return [toCanary({ value, equals: 'always' }), toStable({ value, equals: 'never' })];
}

function toCanary(...when: Condition[]): Step {
  return { when, do: [{ result: 'result0' }] };
}

function toStable(...when: Condition[]): Step {
  return { when, do: [{ result: '' }] };
}
