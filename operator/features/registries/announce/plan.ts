// Which instances belong in which registry, from the Services and EndpointSlices in the store.

import { isWrittenSlice } from '#operator/compile/tenancy/addresses.ts';
import type { Announcement } from '../discovery/driver.ts';
import { endpointSliceKind, serviceNameLabel } from '#operator/resources/builtin/endpoint-slice.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import type { ServiceRegistrySpec } from '../resources/service-registry.ts';
import type { Store } from '#operator/control/store.ts';
import { offerOf, refusalOf, registriesOf, type Problem } from './wanted.ts';

/** For one namespace in one registry. */
const maxAnnouncements = 10_000;

type Offered = Omit<Announcement, 'id'>;

/**
 * Whether a namespace's Service may be announced at the address. `isWritten`: a user chose the address, not Kubernetes.
 */
export type AnnouncePolicy = (namespace: string, address: string, isWritten: boolean) => boolean;

export interface ServiceProblem extends Problem {
  readonly service: RawObject;
  /** The key of the ServiceRegistry. */
  readonly registry: string;
}

export interface AnnouncementPlan {
  /** By the key of the ServiceRegistry. */
  readonly instances: ReadonlyMap<string, readonly Offered[]>;
  readonly problems: readonly ServiceProblem[];
  /** The last valid annotations of each Service. They stay in effect while its current annotations are invalid. */
  readonly valid: ReadonlyMap<string, RawObject['annotations']>;
  /** Namespaces whose EndpointSlices matter. */
  readonly namespaces: ReadonlySet<string>;
}

export const emptyPlan: AnnouncementPlan = {
  instances: new Map(),
  problems: [],
  valid: new Map(),
  namespaces: new Set(),
};

/** `specOf` is undefined for a registry that is invalid or belongs to another class. */
export function planOf(
  store: Store,
  specOf: (key: string) => ServiceRegistrySpec | undefined,
  former: AnnouncementPlan,
  policy?: AnnouncePolicy,
): AnnouncementPlan {
  const services = store.list('Service').filter((service) => registriesOf(service).length > 0);
  const slices = Map.groupBy(
    services.length === 0 ? [] : store.list('EndpointSlice'),
    ({ namespace, labels }) => `Service/${namespace}/${labels[serviceNameLabel]}`,
  );
  const instances = new Map<string, Offered[]>();
  const problems: ServiceProblem[] = [];
  const valid = new Map<string, RawObject['annotations']>();
  const counts = new Map<string, number>();
  for (const service of services) {
    const key = keyOf(service);
    const own = (slices.get(key) ?? []).flatMap(({ spec, labels }) => {
      const slice = endpointSliceKind.schema.safeParse(spec).data;
      return slice === undefined ? [] : { ...slice, ...(isWrittenSlice(labels) && { outside: true as const }) };
    });
    const allows = (address: string, isWritten: boolean): boolean =>
      policy?.(service.namespace, address, isWritten) ?? true;
    const present = offerOf(service, own, allows);
    const annotations = 'reason' in present ? former.valid.get(key) : service.annotations;
    const offer =
      'reason' in present && annotations !== undefined ? offerOf({ ...service, annotations }, own, allows) : present;
    if (annotations !== undefined) valid.set(key, annotations);
    for (const registry of registriesOf(service)) {
      const note = (problem: Problem): void => void problems.push({ ...problem, service, registry });
      const spec = specOf(registry);
      if (store.get(registry) === undefined) note(notFound(registry));
      if (spec === undefined) continue;
      if ('reason' in present) note(present);
      if ('reason' in offer) continue;
      const refusal = refusalOf(spec, service.namespace, offer.name);
      if (refusal !== null) {
        note(refusal);
        continue;
      }
      if (offer.refused !== undefined) note(offer.refused);
      const count = counts.get(`${registry} ${service.namespace}`) ?? 0;
      const taken = offer.instances.slice(0, maxAnnouncements - count);
      if (taken.length < offer.instances.length) note(tooMany);
      counts.set(`${registry} ${service.namespace}`, count + taken.length);
      const all = instances.get(registry) ?? [];
      instances.set(registry, all);
      all.push(...taken);
    }
  }
  return { instances, problems, valid, namespaces: new Set(services.map(({ namespace }) => namespace)) };
}

function notFound(key: string): Problem {
  const name = JSON.stringify(key.slice(key.indexOf('/') + 1, 300));
  const remedy = 'create it, or write `namespace/name` in the annotation easegress.megaease.com/announce';
  return { reason: 'RegistryNotFound', message: `there is no ServiceRegistry ${name}; ${remedy}` };
}

const tooMany: Problem = {
  reason: 'TooMany',
  message: `a namespace may announce ${maxAnnouncements} instances in a registry; announce one address instead of Pods`,
};
