import { describe, expect, it } from 'vitest';
import { isTopicFilter, isTopicName } from '#proxy/common/primitives/mqtt-topics.ts';
import { fc } from '#test/support/property.ts';
import { FilterTree } from './filter-tree.ts';
import { keep } from './kept.ts';
import { RetainedMessages } from './retained.ts';

describe('matching', () => {
  it.each([
    ['sport/#', 'sport', true],
    ['sport/+', 'sport', false],
    ['sport/+', 'sport/', true],
    ['sport/+', 'sport/a/b', false],
    ['+/+', '/finance', true],
    ['+', '/finance', false],
    ['#', '$SYS/a', false],
    ['+/a', '$SYS/a', false],
    ['$SYS/#', '$SYS/a', true],
    ['Sport', 'sport', false],
  ])('compares the filter %s with %s', (filter, topic, matches) => {
    const tree = new FilterTree<object>();
    tree.set(filter, {});
    expect(tree.match(topic)).toHaveLength(matches ? 1 : 0);
  });
});

describe('matching, compared with a regular expression', () => {
  const names = ['a', 'b', '', '$a', '__proto__'];
  const path = (levels: string[]) => fc.array(fc.constantFrom(...levels), { minLength: 1, maxLength: 4 });
  const topics = path(names)
    .map((levels) => levels.join('/'))
    .filter(isTopicName);
  const filters = path([...names, '+', '+', '#'])
    .map((levels) => levels.join('/'))
    .filter(isTopicFilter);
  /** Each step adds or deletes a text. */
  const history = (texts: fc.Arbitrary<string>) => fc.array(fc.tuple(texts, fc.boolean()), { size: 'medium' });

  function oracle(filter: string, topic: string): boolean {
    const body = filter.replaceAll('$', '\\$').replaceAll('+', '[^/]*').replace('/#', '(/.*)?').replace('#', '.*');
    return new RegExp(`^${/^[#+]/.test(filter) ? '(?!\\$)' : ''}${body}$`).test(topic);
  }

  it('finds the filters of a topic, and frees every node', async () => {
    const property = fc.property(history(filters), topics, (steps, topic) => {
      const tree = new FilterTree<{ filter: string }>();
      const present = new Set<string>();
      for (const [filter, add] of steps) {
        if (add) tree.set(filter, { filter });
        else tree.delete(filter);
        present[add ? 'add' : 'delete'](filter);
      }
      const found = tree.match(topic).map(({ filter }) => filter);
      expect(found.toSorted()).toEqual([...present].filter((filter) => oracle(filter, topic)).toSorted());
      for (const filter of present) tree.delete(filter);
      expect(tree.nodes).toBe(0);
    });
    await fc.assert(property, { numRuns: 200 });
  });

  it('finds the retained messages of a filter, and frees every byte', async () => {
    const property = fc.property(history(topics), filters, (steps, filter) => {
      const retained = new RetainedMessages();
      const set = (topic: string, size: number) =>
        retained.set(keep({ topic, payload: Buffer.alloc(size), qos: 0, retain: true }, 0));
      const present = new Set<string>();
      for (const [topic, add] of steps) {
        set(topic, add ? 1 : 0);
        present[add ? 'add' : 'delete'](topic);
      }
      const found = [...retained.search(filter)].flatMap((kept) => kept?.message.topic ?? []);
      expect(found.toSorted()).toEqual([...present].filter((topic) => oracle(filter, topic)).toSorted());
      for (const topic of present) set(topic, 0);
      expect([retained.count, retained.bytes]).toEqual([0, 0]);
    });
    await fc.assert(property, { numRuns: 200 });
  });
});

describe('the cost of a search for retained messages', () => {
  const retained = new RetainedMessages();
  const deep = `${'x/'.repeat(20)}end`;
  const stored = ['site/last/config', 'gate/state', deep];
  for (let n = 0; n < 1000; n++) stored.push(`site/d${n}/config`, `d${n}/state/more`);
  for (const topic of stored) retained.set(keep({ topic, payload: Buffer.alloc(1), qos: 0, retain: true }, 0));

  it.each([
    ['+/last/config', ['site/last/config']],
    ['+/last/#', ['site/last/config']],
    ['+/state', ['gate/state']],
    ['+/+', ['gate/state']],
    ['site/+', []],
    ['site/+/state', []],
    [`+/${'x/'.repeat(19)}end`, [deep]],
    [`+/${'x/'.repeat(19)}other`, []],
  ])('depends on the number of matches of %s', (filter, topics) => {
    const steps = [...retained.search(filter)];
    expect(steps.flatMap((kept) => kept?.message.topic ?? [])).toEqual(topics);
    expect(steps.length).toBeLessThan(5);
  });
});
