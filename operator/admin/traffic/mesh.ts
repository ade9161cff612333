// The services of the mesh with their instances and sidecars, for `top` and the console.

import { readAnswers, type AskFleet } from '#operator/fleet/publish/ask-fleet.ts';
import { sidecarCounts, sidecarsQuestion, sumByService } from '#operator/fleet/publish/sessions/sidecar-counts.ts';
import { counted } from '#proxy/common/primitives/text/wording.ts';
import type { Units } from './names.ts';
import type { MeshService } from './page.ts';

export interface MeshServices {
  /** Services with a fault come first, then those without a ready instance. */
  readonly services: readonly MeshService[];
  /** A replica of the operator did not answer, so its sidecars are not counted. */
  readonly isPartial: boolean;
}

export async function readMesh(askFleet: AskFleet, units: Units): Promise<MeshServices> {
  const declared = [...units.values()].flatMap(({ unit: { name, origins } }) => {
    const [service, [object]] = [/^listener\/mesh\/([^/]+\/[^/]+)\/incoming$/.exec(name)?.[1], origins];
    return service === undefined || object === undefined ? [] : { service, object };
  });
  if (declared.length === 0) return { services: [], isPartial: false };
  const { answers, missing } = readAnswers(await askFleet(sidecarsQuestion, null), sidecarCounts);
  const counts = new Map(sumByService(answers.flatMap(({ value }) => value)).map((one) => [one.service, one]));
  const ready = readyAddresses(units);
  const services = declared.map(({ service, object }): MeshService => {
    const { connected = 0, quarantined = 0, rejecting = 0, builds = [] } = counts.get(service) ?? {};
    const of = (count: number): string => `${count} of ${counted(connected, 'sidecar')}`;
    const faults = [
      ...(quarantined === 0 ? [] : [`${of(quarantined)} did not acknowledge a change`]),
      ...(rejecting === 0 ? [] : [`${of(rejecting)} rejected a part of the configuration`]),
    ];
    const instances = ready.get(service)?.size ?? null;
    return { name: service, object, instances, sidecars: connected, versions: builds, fault: faults.join('; ') };
  });
  const rank = ({ fault, instances }: MeshService): number => (fault === '' ? Number(instances !== 0) : -1);
  return {
    services: services.toSorted((a, b) => rank(a) - rank(b) || (a.name < b.name ? -1 : 1)),
    isPartial: missing.length > 0,
  };
}

/** By service. An instance can be in several units, such as those of a canary that falls back. */
function readyAddresses(units: Units): Map<string, Set<string>> {
  const found = new Map<string, Set<string>>();
  for (const { unit } of units.values()) {
    if (unit.kind !== 'endpoints') continue;
    const service = /^endpoints\/ServiceMesh\/([^/]+\/[^/]+)\//.exec(unit.name)?.[1];
    if (service === undefined) continue;
    const addresses = found.get(service) ?? new Set();
    for (const { ready, ip, port } of unit.content.addresses) if (ready) addresses.add(`${ip} ${port}`);
    found.set(service, addresses);
  }
  return found;
}
