// Envoy runs its filters in one order, wherever their policies are attached: CORS, logins, authorization, rate limits. Here
// the GlobalFilters of a Gateway run before those of a listener, and both before the filters of a route. Where that would
// differ from Envoy's order, steps change their place:
//
//   a listener's steps that must come first     become a GlobalFilter of the whole Gateway, which skips other listeners
//   a route's CORS                              is copied into a GlobalFilter of the Gateway, so that it precedes a login
//   a Gateway's steps that must come later      are skipped for the route, and run in a Pipeline of the route instead
//
// A step that refers to a Secret or Service cannot move into another namespace. The route is then closed.

import { isDeepStrictEqual } from 'node:util';
import { corsSchema } from '#operator/dialects/gateway-api/resources/route-filters.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { type Mapping, mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { apiKindOf, type Plan } from './plan.ts';
import { inOrder, phases, skipIf, type Step } from './sections.ts';
import { corsStep } from './security.ts';
import {
  type Attachment,
  isHttpRoute,
  mayAttach,
  ofSection,
  type Replacements,
  replacementsOf,
  rulesOf,
} from './targets.ts';

/** Consecutive steps of one policy, which become one Pipeline. */
interface Run {
  readonly attachment: Attachment;
  readonly steps: readonly Step[];
}

type Placed = Step & { readonly attachment: Attachment };

interface RouteOrder {
  /** The steps of Gateways and listeners that apply to the route, and whose order matters. */
  readonly inherited: readonly Placed[];
  /** The inherited steps that run in a Pipeline of the route, instead of on the Gateway. */
  readonly moved: readonly Placed[];
  /** The CORS step of all rules, if it must also run on the Gateway. */
  readonly cors?: Step | undefined;
  readonly isClosed?: true;
}

const corsPhase = phases.indexOf('cors');
const limitPhase = phases.indexOf('rateLimit');

export class Order {
  private readonly plan: Plan;
  private readonly routes: ReadonlyMap<RawObject, RouteOrder>;
  private readonly replacements = new Map<Attachment, Replacements>();

  constructor(plan: Plan) {
    this.plan = plan;
    this.routes = new Map(plan.objects.filter(isHttpRoute).map((route) => [route, this.orderOf(route)]));
  }

  /** Conditions that select the routes in which Envoy's order cannot be kept. */
  closures(): Mapping[] {
    return this.routesWith(({ isClosed }) => isClosed === true);
  }

  /** The steps of the GlobalFilter for a policy on a Gateway or listener, and the listener that the filter targets. */
  onGateway(attachment: Attachment): { section: string; steps: Step[] } {
    const { policy, target } = attachment;
    const { routes, partly } = this.replacementsOf(attachment);
    for (const route of partly) {
      const text = `it also applies to the rules of ${route} that have their own policy; move these rules to a separate route`;
      this.plan.report('warning', policy.object, text);
    }
    const first = Math.min(...policy.steps.flatMap(({ phase }) => phase ?? []));
    const isWidened = this.plan.attachments.some(
      (other) =>
        keyOf(other.target) === keyOf(target) &&
        other.section === '' &&
        other.policy.object.kind !== policy.object.kind &&
        other.policy.steps.some(({ phase = -1 }) => phase > first),
    );
    const listeners = this.otherListeners(attachment, isWidened);
    // Before a widened policy, the policy of another listener may have run, and `other-listener` keeps the headers that they have set.
    const skips = [
      ...skipIf('other-listener', 'all', isWidened ? listeners : []),
      ...skipIf('has-own-policy', 'all', [...(isWidened ? [] : listeners), ...routes.map(isRoute)]),
    ];
    const steps = policy.steps.flatMap((step, index) => {
      const isOwn = (one: Placed): boolean => one.attachment === attachment && one.filter === step.filter;
      const leaving = this.routesWith(
        ({ moved }) => moved.find((one) => one.attachment === attachment)?.filter === step.filter,
      );
      const withCors = this.routesWith(
        ({ inherited, cors }) => step.phase === corsPhase && cors !== undefined && inherited.some(isOwn),
      );
      return [
        ...skipIf(`runs-in-route-${index + 1}`, 'all', leaving),
        ...skipIf('has-own-cors', 'next', withCors),
        step,
      ];
    });
    return { section: isWidened ? '' : attachment.section, steps: [...skips, ...steps] };
  }

  /** The steps that answer the CORS preflights of routes before the logins of this Gateway. */
  corsOn(gateway: RawObject): Step[] {
    const routes = [...this.routes].filter(([, { inherited }]) =>
      inherited.some(({ attachment }) => attachment.found === gateway),
    );
    return routes
      .flatMap(([route, { cors }]) => (cors === undefined ? [] : [{ route, cors }]))
      .flatMap(({ route, cors }, index) => [
        ...skipIf(`cors-${index + 1}-applies`, 'next', [{ ...isRoute(keyOf(route)), not: true }]),
        { filter: { ...cors.filter, name: `cors-${index + 1}` } },
      ]);
  }

  /** The pipelines that a rule must name, in order. */
  inRule(route: RawObject, rule: Mapping): Run[] {
    const own = this.ownSteps(route, rule);
    const hasCors = this.corsOf(route, rule) !== undefined;
    const moved = (this.routes.get(route)?.moved ?? []).filter(({ phase }) => !hasCors || phase !== corsPhase);
    const runs: { attachment: Attachment; steps: Step[] }[] = [];
    for (const step of sorted(own, moved)) {
      const { attachment } = step;
      if (runs.at(-1)?.attachment !== attachment) {
        const others = attachment.target.kind === 'Gateway' ? this.otherListeners(attachment, true, true) : [];
        runs.push({ attachment, steps: skipIf('other-listener', 'all', others) });
      }
      runs.at(-1)?.steps.push(step);
    }
    return runs;
  }

  private orderOf(route: RawObject): RouteOrder {
    const inherited = this.plan.attachments
      .filter((one) => one.target.kind === 'Gateway' && one.policy.object.namespace === one.target.namespace)
      .filter((one) => mayAttach(route, one) && !this.replacementsOf(one).routes.includes(keyOf(route)))
      .flatMap(placed)
      .filter(({ phase }) => phase !== undefined);
    const rules = rulesOf(route);
    const ownPhases = rules.flatMap((rule) => this.ownSteps(route, rule)).map(({ phase = corsPhase }) => phase);
    const firstCheck = Math.min(...ownPhases.filter((phase) => phase !== corsPhase));
    const later = inherited.filter(({ phase = 0 }) => phase > firstCheck);
    const all = rules.map((rule) => this.corsOf(route, rule));
    const [cors] = all;
    const isUniform = all.every((one) => isDeepStrictEqual(one?.filter, cors?.filter));
    if (isUniform && (cors === undefined || inherited.some(({ phase }) => phase !== limitPhase)))
      return this.moving(route, { inherited, moved: later, cors });
    if (inherited.every((step) => canMove(step, route)) || inherited.some(({ phase }) => phase === corsPhase))
      return this.moving(route, { inherited, moved: inherited });
    const text =
      "its rules differ in CORS, so preflights must pass the Gateway's login; give all rules the same CORS, or split the route";
    this.plan.report('warning', route, text);
    return this.moving(route, { inherited, moved: later });
  }

  private moving(route: RawObject, order: RouteOrder): RouteOrder {
    const { report } = this.plan;
    const stuck = order.moved.find((step) => !canMove(step, route));
    if (stuck !== undefined) {
      const text = `its requests get 503, because ${titleOf(stuck)} must run after the route's own filters, and cannot refer to the objects of its namespace from there; write the merged policy out for this route, without \`mergeType\``;
      report('error', route, text);
      return { inherited: [], moved: [], isClosed: true };
    }
    for (const title of new Set(order.moved.map(titleOf)))
      report('warning', route, `${title} now runs in a Pipeline of this route, to keep Envoy's order`);
    return order;
  }

  /** As in Envoy Gateway, the CORS filter of a rule replaces the section `cors` of a policy. */
  private ownSteps(route: RawObject, rule: Mapping): Placed[] {
    return ofSection(route, rule, this.plan.attachments)
      .filter(({ policy }) => policy.object.namespace === route.namespace)
      .flatMap(placed)
      .filter(({ phase }) => phase !== corsPhase || corsFilterOf(rule) === undefined);
  }

  private corsOf(route: RawObject, rule: Mapping): Step | undefined {
    return corsFilterOf(rule) ?? this.ownSteps(route, rule).find(({ phase }) => phase === corsPhase);
  }

  /**
   * Conditions that select the listeners that the policy does not cover. `seesGateway`: the steps run for all listeners of the
   * policy's Gateway. `seesOtherGateways`: the steps also run for other Gateways, as they do in the Pipeline of a route.
   */
  private otherListeners(attachment: Attachment, seesGateway: boolean, seesOtherGateways = false): Mapping[] {
    const { target, section } = attachment;
    const prefix = `${target.namespace}/${target.name}/`;
    const value = '$easegress_listener';
    if (section !== '') return seesGateway ? [{ value, equals: prefix + section, not: true }] : [];
    return [
      ...(seesOtherGateways ? [{ value, matches: `^${quoteRegexp(prefix)}`, not: true }] : []),
      ...this.replacementsOf(attachment).listeners.map((name) => ({ value, equals: prefix + name })),
    ];
  }

  private routesWith(holds: (order: RouteOrder) => boolean): Mapping[] {
    return [...this.routes].flatMap(([route, order]) => (holds(order) ? [isRoute(keyOf(route))] : []));
  }

  private replacementsOf(attachment: Attachment): Replacements {
    return this.replacements.getOrInsertComputed(attachment, () => replacementsOf(attachment, this.plan.attachments));
  }
}

/** A step without a phase stays with the other steps of its policy, unless steps of the Gateway may come in between. */
function sorted(own: readonly Placed[], moved: readonly Placed[]): readonly Placed[] {
  return moved.length === 0 ? own : inOrder([...own, ...moved]);
}

function placed(attachment: Attachment): Placed[] {
  return attachment.policy.steps.map((step) => ({ ...step, attachment }));
}

function corsFilterOf(rule: Mapping): Step | undefined {
  const filter = mappingsIn(rule['filters']).find(({ type }) => type === 'CORS');
  const { data } = corsSchema.safeParse(filter?.['cors']);
  return data && corsStep(data);
}

function canMove({ filter, attachment }: Placed, route: RawObject): boolean {
  const hasReferences = filter.kind === 'ForwardAuth' || JSON.stringify(filter).includes('"valueFrom"');
  return !hasReferences || attachment.policy.object.namespace === route.namespace;
}

function isRoute(key: string): Mapping {
  return { value: '$easegress_route', equals: key };
}

function titleOf({ phase = 0, attachment: { policy } }: Placed): string {
  return `\`${phases[phase]}\` of ${apiKindOf(policy.object)} ${policy.object.namespace}/${policy.object.name}`;
}
