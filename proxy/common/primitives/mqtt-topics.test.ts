import { describe, expect, it } from 'vitest';
import { isTopicFilter, isTopicName, MAX_TOPIC_LEVELS } from './mqtt-topics.ts';

describe('topics and filters', () => {
  const deepest = '/'.repeat(MAX_TOPIC_LEVELS - 1);

  it('accepts only topics without wildcards', () => {
    expect(['a', '/', 'a//b', ' ', '$SYS/x', deepest].filter((topic) => !isTopicName(topic))).toEqual([]);
    expect(['', 'a/+', '#', 'a#', 'a\0', `${deepest}/`].filter(isTopicName)).toEqual([]);
  });

  it('accepts wildcards only as whole levels, and shared filters only with a group', () => {
    const valid = ['#', '+', '+/+', '/#', 'a/+/b/#', '$share/g/#', '$share/g//', '$share', deepest];
    const invalid = ['', 'a#', 'a/#/b', 'a+', '#/', 'a\0', '$share/g', '$share/g/', '$share//a', '$share/+/a'];
    expect(valid.filter((filter) => !isTopicFilter(filter))).toEqual([]);
    expect([...invalid, `${deepest}/`].filter(isTopicFilter)).toEqual([]);
  });
});
