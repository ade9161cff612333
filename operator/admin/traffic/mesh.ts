// The services of the mesh with their instances and sidecars, for `top` and the console.

import { readAnswers, type AskFleet } from '#operator/fleet/publish/ask-fleet.ts';
import { sidecarCounts, sidecarsQuestion, sumByService } from '#operator/fleet/publish/sessions/sidecar-counts.ts';
import { counted } from '#proxy/common/primitives/text/wording.ts';
import type { Units } from './names.ts';
import type { MeshService } from './page.ts';
import type { MeshPart } from '#proxy/common/contract/units/mesh-unit.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { parseMeshUnit, unitName, meshUnit } from '#proxy/common/contract/units/names.ts';

export interface MeshServices {
  /** Services with a fault come first, then those without a ready instance. */
  readonly services: readonly MeshService[];
  /** A replica of the operator did not answer, so its sidecars are not counted. */
  readonly isPartial: boolean;
  /**
   * An intercepting sidecar reports under its Pod's name. This maps each Pod to the services under which it is shown.
   */
  readonly namesOfPods: ReadonlyMap<string, readonly string[]>;
}

export async function readMesh(askFleet: AskFleet, units: Units): Promise<MeshServices> {
  const { declared, namesOfPods } = declaredServices(units);
  if (declared.length === 0) return { services: [], isPartial: false, namesOfPods };
  const { answers, missing } = readAnswers(await askFleet(sidecarsQuestion, null), sidecarCounts);
  const named = answers
    .flatMap(({ value }) => value)
    .flatMap((one) => namesOfPods.get(one.service)?.map((service) => ({ ...one, service })) ?? one);
  const counts = new Map(sumByService(named).map((one) => [one.service, one]));
  const ready = readyAddresses(units);
  const services = declared.map(({ service, object, refusesCleartext: _refuses, ...security }): MeshService => {
    const { connected = 0, quarantined = 0, rejecting = 0, builds = [] } = counts.get(service) ?? {};
    const of = (count: number): string => `${count} of ${counted(connected, 'sidecar')}`;
    const faults = [
      ...(quarantined === 0 ? [] : [`${of(quarantined)} did not acknowledge a change`]),
      ...(rejecting === 0 ? [] : [`${of(rejecting)} rejected a part of the configuration`]),
    ];
    const instances = ready.get(service)?.size ?? null;
    return {
      name: service,
      object,
      instances,
      sidecars: connected,
      versions: builds,
      fault: faults.join('; '),
      ...security,
    };
  });
  const rank = ({ fault, instances }: MeshService): number => (fault === '' ? Number(instances !== 0) : -1);
  return {
    services: services.toSorted((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1)),
    isPartial: missing.length > 0,
    namesOfPods,
  };
}

type Declared = Omit<MeshPart<'summary'>, 'type'> & { readonly object: Origin };

/** The entries of ServiceMeshes, the Services of labelled namespaces, and intercepted Pods that have no Service. */
export function declaredServices(units: Units): Pick<MeshServices, 'namesOfPods'> & { readonly declared: Declared[] } {
  const declared = new Map<string, Declared>();
  const namesOfPods = new Map<string, string[]>();
  const add = (service: string, object: Origin, mode: Declared['mode']): void => {
    if (declared.has(service)) return;
    declared.set(service, {
      service,
      object,
      mode,
      encrypted: mode === 'disable' ? 'none' : 'all',
      refusesCleartext: false,
      withoutSidecar: [],
    });
  };
  for (const { unit } of units.values()) {
    const [object] = unit.origins;
    if (object === undefined) continue;
    if (unit.kind === 'mesh' && unit.content.type === 'summary') {
      const { type: _type, ...summary } = unit.content;
      declared.set(summary.service, { ...summary, object });
    } else if (unit.kind === 'mesh' && unit.content.type === 'pod') {
      const { audience, services, workload, otherPorts } = unit.content;
      const names = (services.length > 0 ? services : [workload]).map((name) => `${object.namespace}/${name}`);
      namesOfPods.set(audience.slice('mesh/'.length), names);
      for (const name of names) add(name, object, otherPorts.strict ? 'strict' : 'permissive');
    } else if (unit.kind === 'listener') {
      const { service, side } = parseMeshUnit('listener', unit.name) ?? {};
      // A name with a colon is that of a single Pod.
      if (service === undefined || side !== 'incoming' || service.includes(':')) continue;
      const pool = units.get(meshUnit('upstream', service, 'outgoing', 'proxy', 'pools[0]'))?.unit;
      const isDisabled = pool?.kind === 'upstream' && pool.content.tls.mesh === undefined;
      add(service, object, isDisabled ? 'disable' : (unit.content.meshTls ?? 'disable'));
    }
  }
  return { declared: [...declared.values()], namesOfPods };
}

/** The ready addresses of each service. An instance counts once, even if several units list it, as with a canary. */
function readyAddresses(units: Units): Map<string, Set<string>> {
  const found = new Map<string, Set<string>>();
  for (const { unit } of units.values()) {
    if (unit.kind !== 'endpoints') continue;
    const service = parseMeshUnit('endpoints', unit.name)?.service;
    if (service === undefined) continue;
    const addresses = found.get(service) ?? new Set();
    const isByAddress = units.has(unitName('mesh', 'summary', service));
    for (const { ready, ip, port } of unit.content.addresses)
      if (ready) addresses.add(isByAddress ? ip : `${ip} ${port}`);
    found.set(service, addresses);
  }
  return found;
}
