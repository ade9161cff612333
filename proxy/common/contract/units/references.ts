import { pipelinesOf } from './route-plan.ts';
import type { AnyUnit } from './units.ts';
import { meshReferences } from './mesh-unit.ts';
import { withoutPlaceholders } from './unread.ts';

/** Names of the units that `unit` refers to. An owner's listener is not among them: that edge points the other way. */
export function unitReferences(unit: AnyUnit): string[] {
  switch (unit.kind) {
    case 'listener': {
      const { tls, mqtt } = unit.content;
      const ofMqtt = mqtt === undefined ? [] : [mqtt.broker, ...mqtt.certificates];
      return [...new Set(ofMqtt.concat(tls?.defaultCertificate ?? []))];
    }
    case 'broker':
      return [...new Set(Object.values(unit.content.service?.pipelines ?? {}))];
    case 'mesh':
      return meshReferences(unit.content);
    case 'value':
    case 'endpoints':
    case 'certificate':
    case 'function':
    case 'challenge':
    case 'stamps':
      return [];
    case 'owner': {
      const { rules, before, after, certificates = [], tls, stream, errorPages, listenerFilters } = unit.content;
      const endpoints = new Set(stream?.backends.map((backend) => backend.endpoints));
      const pipelines = [...(errorPages?.pipelines ?? []), ...new Set(listenerFilters?.pipelines)];
      const optional = [before, after, tls?.passthrough, ...endpoints, ...pipelines];
      const named = 'unread' in unit.content ? rules.map(withoutPlaceholders) : rules;
      return [...named, ...optional.flatMap((name) => name ?? []), ...certificates];
    }
    case 'rule':
      return [...new Set(unit.content.paths.flatMap((path) => pipelinesOf({ path })))];
    case 'pipeline':
      return [
        ...new Set(
          unit.content.filters.flatMap(({ upstreams, sharedValues = {}, consumers }) => [
            ...Object.values(upstreams),
            ...Object.values(sharedValues),
            ...(consumers === undefined ? [] : [consumers]),
          ]),
        ),
      ];
    case 'consumers':
      return unit.content.shards;
    case 'upstream':
      return unit.content.endpoints === null ? [] : [unit.content.endpoints];
    default:
      return unit satisfies never;
  }
}
