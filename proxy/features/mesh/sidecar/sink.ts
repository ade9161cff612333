// The sink of a sidecar's push stream: the runtime, with the instance's own units and without a fleet. Sidecars do not
// share limits, so they only report their instance and their calls.

import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { applicationHost, sidecarListener } from '#proxy/common/contract/sidecar.ts';
import { unitKinds } from '#proxy/common/contract/units/units.ts';
import type { FleetMember, UnitSink } from '#proxy/runtime/sources/source.ts';
import type { SidecarSettings } from './settings.ts';

export class SidecarSink {
  readonly fleet: FleetMember = {
    report: null,
    connected: () => this.changed(),
    receive: () => {},
    answer: (question) => Promise.reject(new Error(`a sidecar does not answer the question ${question}`)),
  };
  private readonly instance: Instance;
  private readonly listeners = new Set<() => void>();

  constructor(instance: Instance) {
    this.instance = instance;
  }

  /** `listener` is called after non-live units have changed, and when an operator accepts the connection. */
  onChange(listener: () => void): void {
    this.listeners.add(listener);
  }

  before(runtime: UnitSink): UnitSink {
    const sink: UnitSink = {
      onVerdict: null,
      fleet: this.fleet,
      apply: async (change) => {
        const upserts = change.upserts.map((unit) => ownUnit(unit, this.instance));
        const result = await runtime.apply({ ...change, upserts });
        this.changed();
        return result;
      },
      live: (change) => runtime.live(change),
      table: () => runtime.table(),
      largeContent: (digest) => runtime.largeContent?.(digest),
    };
    runtime.onVerdict = (result) => {
      sink.onVerdict?.(result);
      this.changed();
    };
    return sink;
  }

  private changed(): void {
    for (const listener of this.listeners) listener();
  }
}

// Fills in the instance-specific parts of units (contract/sidecar.ts), between the push stream and the runtime. Hashes
// are unchanged, so the operator sees the view that it sent.
type Instance = Pick<SidecarSettings, 'namespace' | 'service' | 'incoming' | 'outgoing' | 'applicationHost' | 'port'>;

/** A unit that cannot be read is returned as it is, for the runtime to reject. */
function ownUnit(unit: WireUnit, instance: Instance): WireUnit {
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
