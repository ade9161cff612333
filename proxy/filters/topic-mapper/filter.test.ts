import { describe, expect, it } from 'vitest';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { device, hooksOf, message } from '#test/support/harness/packet-bench.ts';
import { fixedConfiguration } from '#proxy/pipeline/shared-state.ts';
import { packetContext } from '#proxy/features/mqtt/packet-request.ts';
import { packetSlot } from '#proxy/pipeline/packet.ts';
import { topicMapper } from './filter.ts';

const route = [
  { topic: 'phone', exprs: ['iphone', 'pixel'] },
  { topic: 'other', exprs: ['^t'] },
];
const direct = { name: 'direct', topicIndex: 1, route, headers: { 1: 'device', 2: 'event' } };
const spec = {
  route: [
    { name: 'gateway', matchExpr: 'gate*' },
    { name: 'direct', matchExpr: 'dir*' },
  ],
  policies: [direct, { name: 'gateway', topicIndex: 2, route }],
  setKV: { topic: 't', headers: 'h' },
};
const failed = ['MQTTTopicMapFailed', undefined, undefined];

describe('TopicMapper', () => {
  it.each([
    ['direct/pixel/log', ['', 'phone', { device: 'pixel', event: 'log' }]],
    ['/direct/tv', ['', 'other', { device: 'tv' }]],
    ['gateway/7/iphone', ['', 'phone', {}]],
    ['direct/car', failed],
    ['direct', failed],
    ['unknown/tv', failed],
  ])('maps %s', (topic, expected) => {
    const packet = packetContext(device(), { type: 'Publish', topic }, fixedConfiguration).get(packetSlot);
    const { result, ctx } = new FilterBench(topicMapper, spec).send('/', {}, (fresh) => fresh.set(packetSlot, packet));
    expect([result, ctx.data['t'], ctx.data['h']]).toEqual(expected);
  });

  it.each([
    [{}, { kind: 'refuse', reason: 'notAuthorized' }],
    [{ MQTTTopicMapFailed: 'END' }, undefined],
  ])('handles an unmapped message according to the jumps %j', async (jumpIf, verdict) => {
    const hooks = await hooksOf([{ kind: 'TopicMapper', ...spec }], { flow: [{ filter: 'TopicMapper', jumpIf }] });
    expect(hooks.publish(device(), message('unknown'), false)).toEqual(verdict);
  });

  it.each([
    [{}, []],
    [{ policies: [direct, direct] }, ['route[0].name', 'policies[1].name']],
    [{ route: [], policies: [{ ...direct, headers: { device: '1' } }] }, ['policies[0].headers']],
    [{ setKV: {} }, ['setKV']],
    [{ setKV: { topic: 'PIPELINE' } }, ['setKV.topic']],
  ])('says what is wrong with %j', (changes, paths) => {
    const { schema } = topicMapper;
    expect(schema.check?.(schema.spec.parse({ ...spec, ...changes })).map(([path]) => path)).toEqual(paths);
  });
});
