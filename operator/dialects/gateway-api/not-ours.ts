// Explains which objects of the Gateway API are left to another controller, and why.

import { classAdvice, isChartClass } from './compile/gateways/classes.ts';
import { adoptedController } from './compile/options.ts';
import { ingressOfFiles } from '#operator/dialects/ingress/compile/options.ts';
import { easegressGatewayController } from './resources/gateway-class.ts';
import { readableEntries } from './resources/read-strictly.ts';
import { routeKinds, gatewayGroup, parentRefSchema, isService } from './resources/shared.ts';
import type { ReadOptions } from '#operator/resources/kind.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { quotedClass, type WhyNotOurs } from '#operator/admin/explain/not-ours.ts';
import { seemsInternal } from '#operator/resources/class-name.ts';

declare module '#operator/resources/kind.ts' {
  interface KindExplanation {
    /**
     * The Services that an object adds to a mesh, as `namespace/name` or `namespace/*`. It is called for objects of all
     * kinds.
     */
    readonly parentServices?: (object: RawObject) => readonly string[];
  }
}

/** The result is null for our objects, and for routes whose Gateway is missing: those have a finding. */
export function whyNotOurGatewayApi(objects: readonly RawObject[], options: ReadOptions): WhyNotOurs {
  const { kinds, namespaces = [], ingress: ours = ingressOfFiles } = options;
  const adopted = adoptedController(options.gateways);
  const parents = new Map(
    objects
      .filter(({ kind }) => ['GatewayClass', 'Gateway', 'ListenerSet'].includes(kind))
      .map((one) => [keyOf(one), one]),
  );
  const gateways = objects.filter(({ kind }) => kind === 'Gateway');
  const mayBeInternal = gateways.length > 1 || seemsInternal(gateways[0]?.spec['gatewayClassName']);
  const ofClass = ({ name, spec: { controllerName } }: RawObject): string | null => {
    if (controllerName === ours.controller || controllerName === (adopted ?? ours.controller)) return null;
    const hint =
      controllerName === easegressGatewayController
        ? ', whose classes are only served with `gatewayAPI.easegressClasses` in the chart'
        : '';
    return `GatewayClass ${name} belongs to the controller ${quotedClass(controllerName)}${hint}`;
  };

  const ofGateway = ({ spec }: RawObject): string | null => {
    const { gatewayClassName: name } = spec;
    if (typeof name !== 'string') return null;
    const gatewayClass = parents.get(`GatewayClass//${name}`);
    if (gatewayClass !== undefined) return ofClass(gatewayClass);
    // If one of the chart's classes is missing, the Gateway has a finding with the remedy.
    if (isChartClass(name, ours.className)) return null;
    // An operator that only watches some namespaces cannot tell whether a class exists.
    return namespaces.length > 0
      ? `its class is ${quotedClass(name)}`
      : `there is no GatewayClass ${quotedClass(name)}`;
  };

  const ofListenerSet = ({ namespace: own, spec }: RawObject): string | null => {
    const [parent] = readableEntries(parentRefSchema, [spec['parentRef']]);
    const name = `${parent?.namespace ?? own}/${parent?.name}`;
    const gateway = parents.get(`Gateway/${name}`);
    const reason = gateway === undefined ? null : ofGateway(gateway);
    return reason === null ? null : `it belongs to Gateway ${name}, and ${reason}`;
  };

  let meshServices: ReadonlySet<string> | undefined;
  const ofService = (service: string): string | null => {
    meshServices ??= new Set(
      kinds.all.flatMap(({ explain }) => (explain?.parentServices ? objects.flatMap(explain.parentServices) : [])),
    );
    return meshServices.has(service) || meshServices.has(service.replace(/\/.*/, '/*'))
      ? null
      : `its parent is Service ${service}, which no ServiceMesh has`;
  };

  const ofRoute = ({ namespace: own, spec }: RawObject): string | null => {
    const references = readableEntries(parentRefSchema, spec['parentRefs']);
    const reasons = references.map(({ group, kind, namespace = own, name }) => {
      if (isService({ group, kind })) return ofService(`${namespace}/${name}`);
      if (group !== gatewayGroup || (kind !== 'Gateway' && kind !== 'ListenerSet')) return `its parent is a ${kind}`;
      const parent = parents.get(`${kind}/${namespace}/${name}`);
      const reason = parent === undefined ? null : (kind === 'Gateway' ? ofGateway : ofListenerSet)(parent);
      return reason === null ? null : `its parent is ${kind} ${namespace}/${name}, and ${reason}`;
    });
    if (reasons.includes(null)) return null;
    const [first] = references;
    if (mayBeInternal && first?.group === gatewayGroup && (first.kind === 'Gateway' || first.kind === 'ListenerSet'))
      return `${reasons[0]}; it is served here once that Gateway is`;
    return `${reasons[0] ?? 'it has no valid parent'}; name a Gateway of the class ${ours.className} in \`parentRefs\` to have it served here`;
  };

  return (object) => {
    if (object.kind === 'GatewayClass') return ofClass(object);
    if (object.kind === 'ListenerSet') return ofListenerSet(object);
    if (routeKinds.some((kind) => kind === object.kind)) return ofRoute(object);
    const reason = object.kind === 'Gateway' ? ofGateway(object) : null;
    return reason === null ? null : `${reason}; ${classAdvice(ours.className, mayBeInternal)} to have it served here`;
  };
}
