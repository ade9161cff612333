import { describe, expect, it } from 'vitest';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { LargeContents, type ContentDeps } from './large-contents.ts';

const text = JSON.stringify({ module: 'x'.repeat(100) });
const digest = shortDigest(text);

function announced(name: string, of = text): WireUnit {
  const large = { digest: shortDigest(of), length: of.length };
  return { kind: 'rule', name, hash: name, origins: [], content: null, large };
}

function deps(known: Readonly<Record<string, unknown>> = {}): ContentDeps & { readonly asked: unknown[] } {
  const asked: unknown[] = [];
  return {
    asked,
    known: (of) => known[of],
    ask: (...what) => asked.push(what) > 0,
  };
}

describe('contents of large units', () => {
  it('are requested once, however many units have them, and not at all if their digest is known', async () => {
    const contents = new LargeContents();
    const [here, there] = ['"here"', '"there"'];
    const known = deps({ [shortDigest(here)]: 'here' });
    const filled = contents.fill([announced('a'), announced('b'), announced('c', here), announced('d', there)], known);
    contents.take({ digest, from: 0, text });
    await new Promise((turn) => setImmediate(turn));
    contents.take({ digest: shortDigest(there), from: 0, text: there });
    const whole = JSON.parse(text) as unknown;
    expect((await filled)?.map(({ content }) => content)).toEqual([whole, whole, 'here', 'there']);
    expect(known.asked).toEqual([
      [digest, 0],
      [shortDigest(there), 0],
    ]);
    expect(contents.waiting).toBe(0);
  });

  it('are refused if they differ from what was announced, and requested again', async () => {
    const contents = new LargeContents();
    const filled = contents.fill([announced('a')], deps());
    contents.take({ digest, from: 0, text: text.replace('x', 'y') });
    await expect(filled).rejects.toThrow('differs from its digest');
    const again = deps();
    void contents.fill([announced('a')], again);
    expect(again.asked).toEqual([[digest, 0]]);
  });

  it.each([
    ['of another unit', { digest: 'other', from: 0, text: 'x' }],
    ['that leaves a gap', { digest, from: 5, text: 'x' }],
    ['that is too long', { digest, from: 0, text: `${text} ` }],
  ])('refuse a piece %s', (_, piece) => {
    const contents = new LargeContents();
    expect(contents.take({ digest, from: 0, text })).toBe(false);
    void contents.fill([announced('a')], deps());
    expect(contents.take(piece)).toBe(false);
    expect(contents.take({ digest, from: 0, text })).toBe(true);
  });

  it('are kept for the next connection up to a limit, and only while a change needs them', async () => {
    const contents = new LargeContents(150);
    const [first, second] = ['1', '2'].map((filler) => JSON.stringify(filler.repeat(98)));
    if (first === undefined || second === undefined) throw new Error('there are two');
    const units = [announced('a', first), announced('b', second)];
    const filled = contents.fill(units, deps());
    contents.take({ digest: shortDigest(first), from: 0, text: first });
    await new Promise((turn) => setImmediate(turn));
    contents.take({ digest: shortDigest(second), from: 0, text: second.slice(0, 80) });
    contents.interrupt();
    expect(await filled).toBeNull();
    expect(contents.waiting).toBe(80);
    await contents.fill([], deps());
    expect(contents.waiting).toBe(0);
  });
});
