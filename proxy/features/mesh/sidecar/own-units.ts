// Fills in the instance-specific parts of units (contract/sidecar.ts), between the push stream and the runtime. Hashes
// are unchanged, so the operator sees the view that it sent.

import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { applicationHost, sidecarListener } from '#proxy/common/contract/sidecar.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import type { SidecarSettings } from './settings.ts';

export type Instance = Pick<
  SidecarSettings,
  'namespace' | 'service' | 'incoming' | 'outgoing' | 'applicationHost' | 'port'
>;

/** A unit that cannot be read is returned as it is, for the runtime to reject. */
export function ownUnit(unit: WireUnit, instance: Instance): WireUnit {
  if (unit.kind === 'listener') return ownListener(unit, instance);
  return unit.kind === 'upstream' ? ownUpstream(unit, instance) : unit;
}

function ownListener(unit: WireUnit, instance: Instance): WireUnit {
  const service = { namespace: instance.namespace, name: instance.service };
  const side = (['incoming', 'outgoing'] as const).find((one) => sidecarListener(service, one) === unit.name);
  const content = unitKinds.listener.content.safeParse(unit.content).data;
  if (side === undefined || content === undefined) return unit;
  return { ...unit, content: { ...content, address: instance[side].host, port: instance[side].port } };
}

function ownUpstream(unit: WireUnit, { applicationHost: host, port }: Instance): WireUnit {
  const content = unitKinds.upstream.content.safeParse(unit.content).data;
  if (content?.servers.some((server) => server.host === applicationHost) !== true) return unit;
  const servers = content.servers.flatMap(({ outside, ...server }) => {
    if (server.host !== applicationHost) return [outside === undefined ? server : { ...server, outside }];
    return port === 0 ? [] : [{ ...server, host, port }];
  });
  return { ...unit, content: { ...content, servers } };
}
