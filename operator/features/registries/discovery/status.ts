// The status of a ServiceRegistry. No proxy runs one, so it has `Ready` in place of `Programmed`.

import type { RegistryType } from '../resources/service-registry.ts';
import {
  type Condition,
  type ConditionInput,
  conditionReasons,
  conditionsOf,
  conditionTypes,
} from '#operator/control/status/conditions.ts';
import { conditionsSummary } from '#operator/control/status/print.ts';
import type { Described, ObjectStatus } from '#operator/control/status/object-status.ts';
import type { Counts, RegistryState } from './watcher.ts';

export type FurtherCondition = Omit<Condition, 'observedGeneration'>;

/** `watched` is null if the object cannot be used. */
export function describeRegistry(
  input: ConditionInput,
  watched: RegistryState | null,
  services: number,
  further: readonly Condition[],
): Described {
  const conditions = conditionsOf(input).filter(({ type }) => type !== conditionTypes.programmed);
  const ready = { type: conditionTypes.ready, observedGeneration: input.generation };
  if (watched === null) {
    const message = 'The object has errors, so pools keep the instances that they have.';
    conditions.push({ ...ready, status: 'False', reason: conditionReasons.refused, message });
    return { conditions, fields: { state: 'stale', services } };
  }
  const { state, reason, message } = watched;
  const status = state === 'live' ? 'True' : reason === 'Syncing' ? 'Unknown' : 'False';
  conditions.push({ ...ready, status, reason: conditionReasons.named(reason), message }, ...further);
  return { conditions, fields: { state, services } };
}

/** The settings that decide where a service is looked for. */
const scopes: Readonly<Record<RegistryType, string>> = {
  consul: ', the health checks, `consul.datacenter` and `auth.token`',
  dns: ', which is the full name of the SRV records',
  etcd: ' and `etcd.prefix`',
  eureka: ', and that the instances are `UP`',
  http: ' and `http.serviceLabel`',
  nacos: ', `nacos.group` and `nacos.namespace`, which takes the ID of the namespace',
  zookeeper: ' and `zookeeper.prefix`',
};

/** Why pools of a live registry may answer 503. It has no counts, because each change causes a status write. */
export function remarksOf(type: RegistryType, { empty, droppedFrom, expired, remark }: Counts): string {
  const remarks = [
    empty.length > 0 && `There is no instance of ${listOf(empty)}; check \`serviceName\`${scopes[type]}.`,
    droppedFrom.length > 0 &&
      `Some instances of ${listOf(droppedFrom)} are ignored, because their address or port is invalid, unresolved or not allowed.`,
    expired > 0 &&
      'Some instances are listed although their lease has expired, as in self-preservation; set `healthCheck` in the pools.',
    remark !== '' && remark,
  ];
  return remarks.filter((one) => one !== false).join(' ');
}

const maxNamesShown = 5;

/** For example `"a", "b" and further services`. */
export function listOf(services: readonly string[]): string {
  const named = services.toSorted().slice(0, maxNamesShown);
  const text = named.map((service) => JSON.stringify(service.slice(0, 255))).join(', ');
  return services.length > maxNamesShown ? `${text} and further services` : text;
}

/** The status of a registry as one line. Null if nothing is known about the registry itself. */
export function registrySummary({ conditions, fields }: ObjectStatus): string | null {
  const ready = conditions.find(({ type }) => type === conditionTypes.ready);
  if (ready === undefined) return null;
  const isOwn = ({ type }: Condition): boolean =>
    type === conditionTypes.accepted || type === conditionTypes.resolvedRefs;
  const state = ready.reason === conditionReasons.unused ? 'not in use' : String(fields?.['state']);
  const live = ready.message === '' ? 'live' : `live. ${ready.message}`;
  const parts = [
    conditionsSummary(conditions.filter(isOwn)),
    ready.status === 'True' ? live : `${state} (${ready.reason}), ${ready.message}`,
    ...conditions
      .filter((each) => each !== ready && !isOwn(each) && each.status === 'False')
      .map(({ type, reason, message }) => `not ${type.toLowerCase()} (${reason}), ${message}`),
  ];
  return parts.filter((text) => text !== '').join('; ');
}
