// Writes the objects that put converted policies into effect, and the changed copies of Gateways and routes.
//
//   policy on a Gateway   GlobalFilter, which skips the listeners and routes whose own policy replaces it
//   policy on a route     Pipeline, which each rule names in an ExtensionRef
//   HTTPRouteFilter       Pipeline, in an ExtensionRef too
//   settings of backends  BackendPolicy
//   every Gateway         GlobalFilter with an EnvoyEdge, for what Envoy does without being asked
//
// If a protection cannot be attached, the written objects make its target refuse all traffic. The target then stays
// closed even after the user has deleted the original policy.

import { isDeepStrictEqual } from 'node:util';
import { ingressPrefix } from '#operator/dialects/ingress/resources/annotations.ts';
import { matchOrderAnnotation } from '#operator/dialects/gateway-api/resources/gateway.ts';
import { gatewayGroup } from '#operator/dialects/gateway-api/resources/shared.ts';
import { ownGroup } from '#operator/resources/index.ts';
import { keyOf, type ObjectKey, type RawObject } from '#operator/resources/object.ts';
import { listOf, type Mapping, mappingOf, mappingsIn, textOf } from '#proxy/common/primitives/mapping.ts';
import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { Names } from '../names.ts';
import { isFallback, withOwnHost, withStandby } from './backend.ts';
import { gatewayChanges } from './gateway.ts';
import { Order } from './order.ts';
import { apiKindOf, envoyGroup, type Plan } from './plan.ts';
import { usesBackendHost } from './route-filter.ts';
import { closedStep, type Converted, edgeStep, pipelineOf, plain, refusal, type Step } from './sections.ts';
import { type Attachment, isHttpRoute, merges, ofSection, rulesOf, sameKind } from './targets.ts';

export class ObjectWriter {
  private readonly plan: Plan;
  private readonly names: Names;
  private readonly order: Order;
  private readonly own: Mapping[] = [];
  private readonly pipelines = new Map<string, string>();
  /** Conditions that select the routes and ListenerSets to close. A GlobalFilter on each Gateway refuses their requests. */
  private readonly closures: Mapping[];

  constructor(plan: Plan) {
    this.plan = plan;
    this.names = new Names(plan.objects);
    this.order = new Order(plan);
    this.closures = this.order.closures();
  }

  /** Gateways come last, so that `kubectl apply` serves no route before its protections exist. */
  write(): Mapping[] {
    const { objects, attachments, backends, routeFilters, gateways } = this.plan;
    for (const one of [...backends, ...routeFilters]) if (one.steps.length > 0) this.pipelineFor(one);
    for (const attachment of attachments) this.attach(attachment);
    const routes = objects.filter(({ kind }) => kind.endsWith('Route')).flatMap((route) => this.route(route));
    for (const gateway of gateways) this.addGatewayFilters(gateway);
    const grants = objects.filter(({ kind }) => kind === 'ReferenceGrant').flatMap((grant) => this.grant(grant));
    return [
      ...grants,
      ...this.own,
      ...routes,
      ...gateways.map((gateway) => this.changed(gateway, gatewayChanges(gateway, this.plan))),
    ].map(plain);
  }

  /** Writes the GlobalFilters of a Gateway that stand for no single policy. */
  private addGatewayFilters(gateway: RawObject): void {
    const add = (prefix: string, steps: readonly Step[]): void => {
      if (steps.length > 0) this.globalFilter({ ...gateway, name: `${prefix}-${gateway.name}` }, gateway, '', steps);
    };
    // If `$easegress_route` is empty, no closure can match. The last condition then refuses all requests instead of none.
    const closures = [...this.closures, { value: '$easegress_route', not: true }].map((condition) => [condition]);
    if (this.plan.exposures.get(gateway)?.isClosed === true) add('closed', [closedStep]);
    else if (this.closures.length > 0) add('closed', [refusal('closed', closures)]);
    add('cors', this.order.corsOn(gateway));
    this.edge(gateway);
  }

  private attach(attachment: Attachment): void {
    const { policy, target, section, found } = attachment;
    const { object, protects, steps } = policy;
    const title = `${target.kind} ${target.namespace}/${target.name}`;
    const report = (text: string): void => this.plan.report(protects ? 'error' : 'warning', object, text);
    if (target.namespace !== object.namespace || !(target.kind === 'Gateway' || isHttpRoute(target))) {
      const isClosed = protects && this.close(attachment);
      return report(`it cannot be attached to ${title}${isClosed ? ', which is closed' : '; keep this policy'}`);
    }
    this.backendPolicy(attachment);
    if (target.kind === 'Gateway') {
      const placed = steps.length === 0 ? null : this.order.onGateway(attachment);
      if (placed !== null) this.globalFilter(sourceOf(object), target, placed.section, placed.steps);
      if (found === undefined && policy.parts.some(({ edge }) => edge !== undefined)) this.close(attachment);
      if (found === undefined)
        report(`${title} is not in the input; convert it together with all its routes and policies`);
    } else if (found === undefined && steps.length > 0) {
      const remedy = `add an ExtensionRef to Pipeline ${this.pipelineFor(policy)} to its rules`;
      const closed =
        protects && this.close(attachment) ? ', and then remove the route from the GlobalFilters `closed-…`' : '';
      report(`${title} is not in the input; ${remedy}${closed}`);
    } else if (found !== undefined && section !== '' && !rulesOf(found).some(({ name }) => name === section)) {
      report(`${title} has no rule ${section}, so the policy has no effect there`);
    }
  }

  /** Makes the target refuse all requests, and returns whether that works. route() and gatewayChanges() close TCP and TLS. */
  private close({ policy, target, section, found }: Attachment): boolean {
    if (target.kind === 'Gateway') {
      this.globalFilter({ ...sourceOf(policy.object), namespace: target.namespace }, target, section, [closedStep]);
      return true;
    }
    if (target.kind === 'GatewayClass') this.closures.push({ value: '$easegress_route' });
    else if (isHttpRoute(target)) this.closures.push({ value: '$easegress_route', equals: keyOf(target) });
    else if (target.kind.endsWith('ListenerSet'))
      this.closures.push({ value: '$easegress_listener', matches: `/${quoteRegexp(keyOf(target))}/` });
    else return found !== undefined && target.kind.endsWith('Route');
    return this.plan.gateways.length > 0;
  }

  /** Gives the Gateway an EnvoyEdge, and another to each listener whose ClientTrafficPolicy needs different settings. */
  private edge(gateway: RawObject): void {
    const { attachments } = this.plan;
    const edgeOf = (listener: Mapping): Mapping => {
      const policies = ofSection(gateway, listener, attachments).map(({ policy }) => policy);
      const parts = policies.filter(({ object }) => object.namespace === gateway.namespace).flatMap((one) => one.parts);
      return Object.fromEntries(parts.flatMap(({ edge = {} }) => Object.entries(plain(edge))));
    };
    const usual = edgeOf({});
    const others = mappingsIn(gateway.spec['listeners']).filter(
      (one) => textOf(one['protocol']).startsWith('HTTP') && !isDeepStrictEqual(edgeOf(one), usual),
    );
    const add = (section: string, fields: Mapping): void => {
      const name = ['edge', gateway.name, section].filter(Boolean).join('-');
      this.globalFilter({ ...gateway, name }, gateway, section, [edgeStep(fields)]);
    };
    add('', { ...usual, overridable: others.length > 0 || undefined });
    for (const listener of others) add(textOf(listener['name']), edgeOf(listener));
  }

  private backendPolicy(attachment: Attachment): void {
    const { policy, target, section } = attachment;
    const isWeaker = (other: Attachment): boolean =>
      keyOf(other.target) === keyOf(target)
        ? other.section === '' && section !== ''
        : other.target.kind === 'Gateway' && isHttpRoute(target);
    const replaced = merges(policy) ? [] : sameKind(attachment, this.plan.attachments).filter(isWeaker);
    const unset = [...new Set(replaced.flatMap((other) => Object.keys(settingsOf(other.policy))))];
    const spec = { ...settingsOf(policy), ...(unset.length > 0 && { unset }) };
    if (Object.keys(spec).length > 0)
      this.add('BackendPolicy', policy.object, { targetRefs: [targetRefOf(target, section)], ...spec });
  }

  private route(route: RawObject): Mapping[] {
    if (!isHttpRoute(route)) {
      const isProtected = this.plan.attachments.some(({ policy, found }) => found === route && policy.protects);
      return isProtected ? [this.changed(route, { parentRefs: [] })] : [];
    }
    if (route.kind === 'GRPCRoute')
      this.plan.report(
        'warning',
        route,
        'Envoy Gateway also translates gRPC-Web; if browsers call this route, attach a GRPCWeb filter',
      );
    const rules = rulesOf(route).map((rule) => {
      const added = this.order
        .inRule(route, rule)
        .map((run) => extensionRefTo(this.pipelineFor(run.attachment.policy, run.steps, route)));
      const own = this.ownFilters(route, rule);
      const filters = [
        ...added,
        ...own.filters.filter((filter) => !added.some((one) => isDeepStrictEqual(one, filter))),
      ];
      const backendRefs = this.backendRefs(route, mappingsIn(rule['backendRefs']), own.usesBackendHost);
      return {
        ...rule,
        ...((filters.length > 0 || 'filters' in rule) && { filters }),
        ...(backendRefs.length > 0 && { backendRefs }),
      };
    });
    const isChanged = !isDeepStrictEqual(rules, rulesOf(route)) || this.replacedOn(route).length > 0;
    return isChanged ? [this.changed(route, { rules })] : [];
  }

  /** The filters of a rule or backendRef. HTTPRouteFilters become Pipelines and move to the end, where Envoy applies them. */
  private ownFilters(route: RawObject, holder: Mapping): { filters: Mapping[]; usesBackendHost: boolean } {
    const kept: Mapping[] = [];
    const converted: Converted[] = [];
    for (const filter of mappingsIn(holder['filters'])) {
      const { group, kind, name } = mappingOf(filter['extensionRef']);
      const key = `${textOf(kind)}.${textOf(group)}/${route.namespace}/${textOf(name)}`;
      const found = this.plan.routeFilters.find(({ object }) => keyOf(object) === key);
      if (found === undefined) kept.push(filter);
      else converted.push(found);
      if (found === undefined && group === envoyGroup)
        this.plan.report(
          'error',
          route,
          `${textOf(kind)} ${textOf(name)} is not in the input, so its rule responds with 500; add it`,
        );
    }
    const pipelines = converted
      .filter(({ steps }) => steps.length > 0)
      .map((one) => extensionRefTo(this.pipelineFor(one)));
    return { filters: [...kept, ...pipelines], usesBackendHost: converted.some(usesBackendHost) };
  }

  /**
   * The Backends with `fallback` become the standby of the rule's other backends. If no other backend gets requests,
   * the fallbacks remain ordinary backends.
   */
  private backendRefs(route: RawObject, written: readonly Mapping[], usesBackendHost: boolean): Mapping[] {
    const isStandby = (reference: Mapping): boolean => {
      const backend = this.backendOf(route, reference);
      return backend !== undefined && isFallback(backend);
    };
    const { main = [], standby = [] } = Object.groupBy(written, (one) => (isStandby(one) ? 'standby' : 'main'));
    if (!main.some(({ weight }) => weight !== 0))
      return written.map((one) => this.backendRef(route, one, { usesBackendHost, fallbacks: [] }));
    const fallbacks = standby.filter(({ weight }) => weight !== 0);
    return main.map((one) => this.backendRef(route, one, { usesBackendHost, fallbacks }));
  }

  private backendOf(route: RawObject, { group, name, namespace = route.namespace }: Mapping): Converted | undefined {
    if (group !== envoyGroup) return undefined;
    return this.plan.backends.find(({ object }) => object.namespace === namespace && object.name === name);
  }

  private backendRef(
    route: RawObject,
    written: Mapping,
    rule: { readonly usesBackendHost: boolean; readonly fallbacks: readonly Mapping[] },
  ): Mapping {
    const own = this.ownFilters(route, written);
    const reference: Mapping = 'filters' in written ? { ...written, filters: own.filters } : written;
    const { group, kind, name, namespace = route.namespace, port: _port, ...rest } = reference;
    const backend = namespace === route.namespace ? this.backendOf(route, reference) : undefined;
    const stepsOf = ({ steps }: Converted) =>
      rule.usesBackendHost || own.usesBackendHost ? withOwnHost(steps) : steps;
    const steps = backend && stepsOf(backend);
    const fallbacks = rule.fallbacks.flatMap((one) => this.backendOf(route, one) ?? []);
    // A standby has no filters of its own, and a Pipeline must not reach into another namespace.
    const canBeStandby = rule.fallbacks.every(
      (one) => listOf(one['filters']).length === 0 && (one['namespace'] ?? route.namespace) === route.namespace,
    );
    const withFallbacks =
      steps && canBeStandby && fallbacks.length > 0 ? withStandby(steps, fallbacks.map(stepsOf)) : null;
    if (fallbacks.length > 0) this.plan.report('warning', route, fallbackWarning(textOf(name), withFallbacks !== null));
    if (group !== envoyGroup) return reference;
    if (backend !== undefined)
      return { group: ownGroup, kind: 'Pipeline', name: this.pipelineFor(backend, withFallbacks ?? steps), ...rest };
    const text = `${textOf(kind)} ${textOf(name)} is not in the input or not in the route's namespace, so its requests get 500`;
    this.plan.report('error', route, text);
    return reference;
  }

  /** For a ReferenceGrant to Envoy Gateway's policies, returns a second grant to the objects that replace these policies. */
  private grant(grant: RawObject): Mapping[] {
    const successors: Readonly<Record<string, readonly Mapping[]>> = {
      SecurityPolicy: ['Pipeline', 'GlobalFilter'].map((kind) => ({ group: ownGroup, kind })),
      ClientTrafficPolicy: [{ group: gatewayGroup, kind: 'Gateway' }],
    };
    const from = mappingsIn(grant.spec['from']).flatMap(({ group, kind, namespace }) =>
      group === envoyGroup ? listOf(successors[textOf(kind)]).map((one) => ({ ...mappingOf(one), namespace })) : [],
    );
    if (from.length === 0) return [];
    const metadata = this.names.take(grant.kind, grant, '-easegress');
    return [
      { apiVersion: `${gatewayGroup}/v1beta1`, kind: grant.kind, metadata, spec: { from, to: grant.spec['to'] } },
    ];
  }

  /**
   * Returns a copy of a Gateway or route with these changes. The annotation `ignore` names the converted policies, because
   * the operator would otherwise close the object for as long as these policies exist.
   */
  private changed(object: RawObject, changes: Mapping): Mapping {
    const { kind, name, namespace, labels, spec } = object;
    const key = `${ingressPrefix}ignore`;
    const ignored = new Set([...(object.annotations[key]?.split(/[\s,]+/) ?? []), ...this.replacedOn(object)]);
    const { [lastApplied]: _copy, ...kept } = object.annotations;
    const annotations = {
      ...(kind === 'Gateway' && { [matchOrderAnnotation]: 'envoy-gateway' }),
      ...kept,
      ...(ignored.size > 0 && { [key]: [...ignored].join(', ') }),
    };
    const marks = Object.entries({ labels, annotations }).filter(([, texts]) => Object.keys(texts).length > 0);
    const metadata = { name, namespace, ...Object.fromEntries(marks) };
    return { apiVersion: `${gatewayGroup}/v1`, kind, metadata, spec: { ...spec, ...changes } };
  }

  private replacedOn(object: RawObject): string[] {
    return [...this.plan.attachments, ...this.plan.overridden]
      .filter(({ found, policy }) => found === object && policy.protects)
      .map(({ policy }) => `${apiKindOf(policy.object)}/${policy.object.name}`);
  }

  /** All routes of a namespace that need the same steps of a policy share one Pipeline. */
  private pipelineFor({ object, steps: all }: Converted, steps = all, { namespace }: ObjectKey = object): string {
    const spec = pipelineOf(steps);
    return this.pipelines.getOrInsertComputed(JSON.stringify([keyOf(object), namespace, spec]), () =>
      this.add('Pipeline', { ...sourceOf(object), namespace }, spec),
    );
  }

  private globalFilter(source: ObjectKey, gateway: ObjectKey, section: string, steps: readonly Step[]): void {
    this.add('GlobalFilter', source, {
      targetRefs: [targetRefOf(gateway, section)],
      beforePipeline: pipelineOf(steps),
    });
  }

  private add(kind: string, source: ObjectKey, spec: Mapping): string {
    const metadata = this.names.take(kind, source);
    this.own.push({ apiVersion: `${ownGroup}/v1alpha1`, kind, metadata, spec });
    return metadata.name;
  }
}

const lastApplied = 'kubectl.kubernetes.io/last-applied-configuration';

/** GlobalFilters run in the order of their names, so these prefixes keep Envoy's order. */
const prefixes: Readonly<Record<string, string>> = {
  Backend: 'backend',
  HTTPRouteFilter: 'filter',
  ClientTrafficPolicy: 'client',
  SecurityPolicy: 'security',
  EnvoyExtensionPolicy: 'extension',
  EnvoyPatchPolicy: 'patch',
  BackendTrafficPolicy: 'traffic',
};

function fallbackWarning(backend: string, isConverted: boolean): string {
  return isConverted
    ? `the fallback of ${backend} becomes its standby, which only serves when no server of ${backend} can be reached, where Envoy begins to use it below 72% of healthy servers`
    : `${backend} loses its fallback, which is only converted between Backends with the same protocol and TLS settings, and without filters; see \`easegress docs failover\``;
}

function sourceOf(object: RawObject): ObjectKey {
  return { ...object, name: `${prefixes[apiKindOf(object)]}-${object.name}` };
}

function settingsOf({ parts }: Converted): Mapping {
  return Object.fromEntries(parts.flatMap(({ settings = {} }) => Object.entries(plain(settings))));
}

function extensionRefTo(name: string): Mapping {
  return { type: 'ExtensionRef', extensionRef: { group: ownGroup, kind: 'Pipeline', name } };
}

function targetRefOf({ kind, name }: ObjectKey, section: string): Mapping {
  return { group: gatewayGroup, kind, name, sectionName: section || undefined };
}
