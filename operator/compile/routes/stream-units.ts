// The units of a route for TCP, UDP or TLS on one listener: an owner with `stream`, and its rule.

import { openPath } from '#proxy/common/contract/units/open-path.ts';
import type { StreamContent } from '#proxy/common/contract/units/stream-unit.ts';
import type { HostMatch, ListenerContent, Origin, OwnerContent } from '#proxy/common/contract/units/units.ts';
import { unitName } from '#proxy/common/contract/units/names.ts';
import { type Source, emit } from '../engine/emit.ts';
import type { Reader } from '../engine/graph.ts';
import type { PortSettings } from '../engine/inputs.ts';
import { listenerContent } from '../listeners/port-settings.ts';
import type { CompiledUnit } from '../result.ts';
import { endpointsCell } from '../upstreams/endpoints.ts';
import { ownerContent } from './owner-content.ts';

export interface StreamPlan extends Pick<OwnerContent, 'listener' | 'precedence' | 'ipFilter'> {
  /** The part of the units' names after `owner/` and `rule/`. */
  readonly name: string;
  /** Empty = all server names. */
  readonly hosts: readonly HostMatch[];
  readonly stream: StreamContent;
  readonly certificateNamespaces?: readonly string[] | undefined;
}

export function streamUnits(plan: StreamPlan, source: Source): CompiledUnit[] {
  const { name, listener, precedence, ipFilter, stream, certificateNamespaces } = plan;
  const rule = unitName('rule', name);
  const owner: OwnerContent = { ...ownerContent(listener, precedence, [rule]), ipFilter, stream };
  if (certificateNamespaces !== undefined) owner.certificateNamespaces = [...certificateNamespaces];
  return [
    emit('owner', unitName('owner', name), owner, [source]),
    emit('rule', rule, { hosts: [...plan.hosts], ipFilter: null, paths: [openPath] }, [source]),
  ];
}

/** Keeps the endpoints unit of a Service's port, and returns its name. */
export function holdEndpoints(read: Reader, service: Omit<Origin, 'kind'>, port: number, isUdp: boolean): string {
  const key = `${service.namespace}/${service.name}/${port}${isUdp ? '/udp' : ''}`;
  read.hold(endpointsCell, key);
  return unitName('endpoints', key);
}

/** The listener of a port without HTTP. `settings` must be those of a port without TLS. */
export function streamListener(port: number, settings: PortSettings, streams: 'tcp' | 'udp'): ListenerContent {
  const content = { ...listenerContent(port, settings, null), streams };
  // One thread has all flows of a port, and datagrams have no PROXY header.
  return streams === 'tcp' ? content : { ...content, placement: 'one', proxyProtocolFrom: [] };
}
