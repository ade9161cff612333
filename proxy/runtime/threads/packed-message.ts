// Packs messages for a worker, sending large sets of units as compressed blocks. Cloned as objects, the units of ten
// thousand Ingresses would need a 34 MB allocation at each end, after which the allocator never releases small ones.

import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { blocksOf, unitsPerBlock, unpackUnits } from '#proxy/runtime/sources/unit-blocks.ts';
import type { ReceivedStep, ToThread } from './thread-messages.ts';

type WithUnits = Extract<ToThread, { type: 'prepare' | 'live' }>;

type InBlocks<M extends WithUnits> = Omit<M, 'change'> & {
  readonly change: Omit<M['change'], 'upserts'> & { readonly blocks: readonly Uint8Array[] };
};

export type SentMessage = ToThread | InBlocks<WithUnits>;

export function packedMessage(message: ToThread): SentMessage {
  if (!('change' in message) || message.change.upserts.length <= unitsPerBlock) return message;
  const { upserts, ...change } = message.change;
  return { ...message, change: { ...change, blocks: blocksOf(upserts) } };
}

export function unpackedMessage(message: SentMessage): ToThread<ReceivedStep> {
  if (!('change' in message) || !('blocks' in message.change)) return message as ToThread;
  const { blocks, ...change } = message.change;
  const upserts = message.type === 'prepare' ? unitsIn(blocks) : [...unitsIn(blocks)];
  return { ...message, change: { ...change, upserts } } as ToThread<ReceivedStep>;
}

/** Unpacks one block at a time. Validation copies each unit, so the originals can be collected while they are young. */
function* unitsIn(blocks: readonly Uint8Array[]): Generator<WireUnit> {
  for (const block of blocks) yield* unpackUnits(block);
}
