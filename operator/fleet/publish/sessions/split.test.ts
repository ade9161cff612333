import { describe, expect, it } from 'vitest';
import type { CompiledUnit } from '#operator/compile/result.ts';
import { compiled, pipelineUnit } from '#test/support/fixtures/units.ts';
import { encodeMessage } from '#proxy/common/contract/framing.ts';
import { maxMessageBytes, maxUnitBytes } from '#proxy/common/contract/messages.ts';
import { changeMessages, liveMessages } from './split.ts';

function pipelineOf(bytes: number, index = 0): CompiledUnit {
  const empty = compiled(pipelineUnit(`pipeline/${index}`, [], { title: '' })).bytes;
  return compiled(pipelineUnit(`pipeline/${index}`, [], { title: 'x'.repeat(bytes - empty) }));
}

describe('a change split into messages', () => {
  it('keeps every message within the limit and loses nothing', () => {
    const upserts = Array.from({ length: 40 }, (_, i) => pipelineOf(100_000 + i, i));
    const removes = Array.from({ length: 30_000 }, (_, i) => `rule/HTTPServer/default/${'n'.repeat(80)}/${i}`);
    const messages = [...changeMessages({ version: 'v', base: '', upserts, removes })];
    for (const message of messages) expect(encodeMessage(message).length).toBeLessThanOrEqual(maxMessageBytes + 4);
    const sent = messages.flatMap((message) => (message.type === 'units' ? message.units : []));
    expect(sent.map(({ name }) => name)).toEqual(upserts.map(({ unit }) => unit.name));
    expect(messages.flatMap((message) => (message.type === 'delta' ? message.removes : []))).toEqual(removes);
    expect(messages.filter(({ type }) => type === 'delta').length).toBeGreaterThan(1);
    expect(messages.at(-1)).toEqual({ type: 'commit', version: 'v' });
  });

  it('is a delta and a commit if it is empty', () => {
    const messages = [...changeMessages({ version: 'v', base: 'v', upserts: [], removes: [] })];
    expect(messages.map(({ type }) => type)).toEqual(['delta', 'commit']);
  });

  it('can carry a unit of the maximum size', () => {
    const largest = pipelineOf(maxUnitBytes);
    expect(largest.bytes).toBe(maxUnitBytes);
    const messages = [...liveMessages([largest, pipelineOf(500)], [], () => Number.MAX_SAFE_INTEGER)];
    expect(messages).toHaveLength(2);
    for (const message of messages) expect(() => encodeMessage(message)).not.toThrow();
  });
});
