// Decides whether a GatewayClass is ours, and where its Gateways run. Classes of other controllers get no findings.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { formatPath } from '#operator/resources/validation/finding.ts';
import {
  defaultFleet,
  fleetAnnotation,
  placementAnnotation,
} from '#operator/dialects/gateway-api/resources/placement.ts';
import { type Output, sameOutput } from '#operator/compile/engine/emit.ts';
import { fleetInput } from '#operator/compile/listeners/fleet.ts';
import type { ClassFacts } from '../facts.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { type IngressOptions, ingressOptions } from '#operator/dialects/ingress/compile/options.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import type { Placement } from '../routes/attachment.ts';
import { gatewayOptions, adoptedController } from '../options.ts';
import { seemsInternal } from '#operator/resources/class-name.ts';

export type ClassState =
  | { readonly state: 'ours'; readonly placement: Placement; readonly wantsOwnAddress?: true }
  | { readonly state: 'refused'; readonly finding: Diagnostic }
  | { readonly state: 'other' | 'missing' };

const shared: ClassState = { state: 'ours', placement: { kind: 'shared' } };

/** Reads only inputs, so that cells of any level can call it. */
export function classOf(read: Reader, name: string): ClassState {
  const parsed = find(read, 'GatewayClass', '', name);
  const { assumesChart = false } = read.get(gatewayOptions, '');
  if (parsed === null) {
    const { classByName, className } = read.get(ingressOptions, '');
    if (assumesChart && name === `${className}-separate`)
      return { state: 'ours', placement: { kind: 'separate', fleet: defaultFleet } };
    return classByName && name === className ? shared : { state: 'missing' };
  }
  const { object, source } = parsed;
  const controllers = [read.get(ingressOptions, '').controller, adoptedController(read.get(gatewayOptions, ''))];
  if (object === null || !controllers.includes(object.spec.controllerName)) return { state: 'other' };
  const refused = (path: readonly string[], message: string): ClassState => ({
    state: 'refused',
    finding: diagnostic('GatewayNotAccepted', source.origin, formatPath(path), message),
  });
  if (object.spec.fault !== null) return refused(['spec'], object.spec.fault);
  if (object.spec.parametersRef !== undefined) {
    const { kind, name: parameters } = object.spec.parametersRef;
    const message = `parameters (${kind} ${parameters}) are not supported; remove \`parametersRef\`, and choose the placement with the annotation ${placementAnnotation}`;
    return refused(['spec', 'parametersRef'], message);
  }
  const fleet = object.annotations[fleetAnnotation]?.trim();
  const configured = object.annotations[placementAnnotation];
  const placement = configured?.trim().toLowerCase() ?? (fleet === undefined ? 'shared' : 'separate');
  if (placement !== 'shared' && placement !== 'separate') {
    const message = `${JSON.stringify(configured?.slice(0, 80))} is not a placement; use \`shared\` or \`separate\``;
    return refused(['metadata', 'annotations', placementAnnotation], message);
  }
  if (fleet !== undefined && (placement === 'shared' || !/^[a-z0-9](?:[-a-z0-9]{0,61}[a-z0-9])?$/.test(fleet))) {
    const message =
      placement === 'shared'
        ? `a class with a fleet cannot be shared; set ${placementAnnotation} to \`separate\``
        : `${JSON.stringify(fleet.slice(0, 80))} is not the name of a fleet; use a name from \`gatewayAPI.fleets\` in the values of the chart`;
    return refused(['metadata', 'annotations', fleetAnnotation], message);
  }
  if (placement === 'shared') return shared;
  // A folder has one address and no Services.
  if (read.get(fleetInput, '') === null && !assumesChart)
    return { state: 'ours', placement: { kind: 'shared' }, wantsOwnAddress: true };
  return { state: 'ours', placement: { kind: 'separate', fleet: fleet ?? defaultFleet } };
}

/** For a class that is ours: its `controllerName`, unless that is the operator's own. Status must repeat it. */
export function adoptedControllerOf(read: Reader, name: string): { readonly controller?: string } {
  const controller = find(read, 'GatewayClass', '', name)?.object?.spec.controllerName;
  return controller === undefined || controller === read.get(ingressOptions, '').controller ? {} : { controller };
}

/** The remedy for a class that does not exist. The chart creates its classes only if their CRD is already installed. */
export function missingClassRemedy(
  name: string,
  { className, controller }: IngressOptions,
  hasOthers: boolean,
): string {
  if (isChartClass(name, className)) {
    return `if the CRDs of the Gateway API were installed after the chart, run \`helm upgrade\` again to create it; otherwise create it with \`controllerName: ${controller}\`${name === className ? '' : ` and the annotation \`${placementAnnotation}: separate\``}`;
  }
  return `to have this gateway serve the Gateway, ${classAdvice(className, hasOthers || seemsInternal(name))}`;
}

/** Of several Gateways, one may be internal, and the shared class would publish its routes. */
export function classAdvice(className: string, mayBeInternal: boolean): string {
  return mayBeInternal
    ? `keep its address apart from other Gateways and set \`gatewayClassName: ${className}-separate\``
    : `set \`gatewayClassName: ${className}\``;
}

/** Key: the object key. */
export const gatewayClassCell: CellKind<Output> = {
  name: 'gateway-class',
  level: levels.lookups,
  same: sameOutput,
  compute(key, read) {
    const name = key.slice(key.lastIndexOf('/') + 1);
    const { object = null, diagnostics = [] } = find(read, 'GatewayClass', '', name) ?? {};
    if (object === null) return { units: [], diagnostics };
    const found = classOf(read, name);
    if (found.state === 'ours') {
      const facts: ClassFacts = { kind: 'class', ownAddresses: found.placement.kind === 'separate' };
      return { units: [], diagnostics, facts };
    }
    if (found.state !== 'refused') return { units: [], diagnostics: [] };
    const refused = { reason: 'InvalidParameters', message: found.finding.message } as const;
    const facts: ClassFacts = { kind: 'class', refused, ownAddresses: false };
    return { units: [], diagnostics: [...diagnostics, found.finding], facts };
  },
};

/** Whether the name is that of a class which the chart creates. */
export function isChartClass(name: string, className: string): boolean {
  return `${name}-`.startsWith(`${className}-`);
}
