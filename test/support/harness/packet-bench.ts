// Runs MQTT packets through a real pipeline, as the broker does.

import { filters as definitions } from '../fixtures/all-filters.ts';
import type { Client, PacketHooks, Publication } from '#proxy/features/mqtt/broker-types.ts';
import { packetHooks } from '#proxy/features/mqtt/packet-pipelines.ts';
import { preparePipeline } from '#proxy/pipeline/pipeline.ts';
import { pipelineText, type PipelineText, TestDeps } from './pipeline-deps.ts';

export function device(overrides: Partial<Client> = {}): Client {
  const peer = { address: '192.0.2.1', port: 4711, transport: 'tcp' } as const;
  const connection = { version: 5, peer, keepAliveSeconds: 0, connectedAt: 0, data: null } as const;
  return { clientId: 'car-1', username: 'test', ...connection, ...overrides };
}

export function message(topic: string, overrides: Partial<Publication> = {}): Publication {
  return { topic, payload: Buffer.from('21.5'), qos: 1, retain: false, ...overrides };
}

/** One pipeline for all packet types. A filter is written as in a manifest, and is named after its kind by default. */
export async function hooksOf(
  filters: readonly { readonly kind: string; readonly name?: string; readonly [field: string]: unknown }[],
  { flow = [], deps = new TestDeps() }: Pick<PipelineText, 'flow'> & { readonly deps?: TestDeps } = {},
): Promise<Required<PacketHooks>> {
  for (const [kind, definition] of definitions) deps.filters.set(kind, definition);
  const parsed = filters.map(({ kind, name = kind, ...fields }) => {
    return { name, kind, spec: deps.filters.get(kind)?.schema.spec.parse(fields) ?? {} };
  });
  const slot = { name: 'line', current: await preparePipeline(pipelineText({ filters: parsed, flow }), deps) };
  const slots = { Connect: slot, Publish: slot, Subscribe: slot, Unsubscribe: slot, Disconnect: slot };
  // Every type has a slot.
  return packetHooks(slots) as Required<PacketHooks>;
}
