// Counts the sidecars of each service. A replica answers this question from its sessions, because sidecars get no questions.

import { z } from 'zod';
import { serviceOfSidecar } from '#proxy/common/contract/sidecar.ts';
import type { Session } from './session.ts';

export const sidecarsQuestion = 'sidecarCounts';

const sidecarCount = z.object({
  /** `namespace/name`. */
  service: z.string(),
  connected: z.number(),
  /** Sidecars that have not acknowledged a change in time. */
  quarantined: z.number(),
  rejecting: z.number(),
  /** The first few releases that they run. */
  builds: z.array(z.string()),
});
export type SidecarCount = z.infer<typeof sidecarCount>;
export const sidecarCounts = z.array(sidecarCount);

/** Tenants control what a sidecar reports about itself. */
const builds = { count: 3, length: 40 };

export function countSidecars(sessions: readonly Session[]): SidecarCount[] {
  return sumByService(
    sessions.flatMap(({ identity, quarantined, rejected, build }) => {
      const service = serviceOfSidecar(identity.audiences);
      if (service === null) return [];
      return {
        service: `${service.namespace}/${service.name}`,
        connected: 1,
        quarantined: Number(quarantined),
        rejecting: Number(rejected.size > 0),
        builds: [build.slice(0, builds.length)],
      };
    }),
  );
}

export function sumByService(counts: readonly SidecarCount[]): SidecarCount[] {
  return Array.from(
    Map.groupBy(counts, ({ service }) => service),
    ([service, some]) => {
      const sum = (field: 'connected' | 'quarantined' | 'rejecting'): number =>
        some.reduce((total, one) => total + one[field], 0);
      return {
        service,
        connected: sum('connected'),
        quarantined: sum('quarantined'),
        rejecting: sum('rejecting'),
        builds: [...new Set(some.flatMap((one) => one.builds))].toSorted().slice(0, builds.count),
      };
    },
  );
}
