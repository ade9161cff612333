import { describe, expect, it } from 'vitest';
import { mockPipeline } from '#test/support/fixtures/wire-units.ts';
import { packedMessage, type SentMessage, unpackedMessage } from './packed-message.ts';
import type { ToThread } from './thread-messages.ts';

function prepare(id: number, count: number): ToThread {
  const upserts = Array.from({ length: count }, (_, i) => mockPipeline(`${id}-${i}`, 'body \u{1F600} ä'));
  const change = { version: String(id), upserts, removes: ['gone'] };
  return { type: 'prepare', id, change, resolved: {}, shared: [], series: { a: 1 }, addresses: {} };
}

describe('a message to a worker', () => {
  it('arrives unchanged, with few units or many', () => {
    for (const count of [0, 1, 256, 257, 1500]) {
      const message = prepare(count, count);
      expect(received(structuredClone(packedMessage(message)))).toEqual(message);
    }
  });

  it('is much smaller than its units when there are many, and packed once for all threads', () => {
    const message = prepare(1, 2000);
    const [first, second] = [packedMessage(message), packedMessage(message)];
    if (!('change' in first && 'blocks' in first.change)) throw new Error('not packed');
    expect(second).toEqual(first);
    expect('change' in second && 'blocks' in second.change && second.change.blocks).toBe(first.change.blocks);
    const bytes = first.change.blocks.reduce((sum, block) => sum + block.length, 0);
    expect(bytes).toBeLessThan(JSON.stringify(message).length / 8);
  });

  it('is not confused with a previous message of the same size', () => {
    packedMessage(prepare(1, 300));
    const other = prepare(2, 300);
    expect(received(packedMessage(other))).toEqual(other);
    expect(packedMessage({ type: 'abort', id: 2 })).toEqual({ type: 'abort', id: 2 });
  });
});

function received(sent: SentMessage): unknown {
  const message = unpackedMessage(sent);
  return 'change' in message
    ? { ...message, change: { ...message.change, upserts: [...message.change.upserts] } }
    : message;
}
