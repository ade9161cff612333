import { describe, expect, it } from 'vitest';
import { FilterBench } from '#test/support/harness/filter-run.ts';
import { device, hooksOf, message } from '#test/support/harness/packet-bench.ts';
import { connectControl } from './filter.ts';

const bans = { bannedClients: ['bad'], bannedClientRe: '^x-', bannedTopics: ['a/b'], bannedTopicRe: '^commands/' };
const filter = { kind: 'ConnectControl', ...bans };
const banned = { kind: 'refuse', reason: 'banned', disconnect: true };

describe('ConnectControl', () => {
  it.each([
    ['good', 'a/b/c', undefined],
    ['bad', 'a', banned],
    ['x-1', 'a', banned],
    ['good', 'a/b', banned],
    ['good', 'commands/1', banned],
  ])('treats a message and a will of %s on %s alike', async (clientId, topic, verdict) => {
    const hooks = await hooksOf([filter]);
    const [client, will] = [device({ clientId }), message(topic)];
    expect(hooks.publish(client, will, false)).toEqual(verdict);
    expect(hooks.publish(client, will, true)).toEqual(verdict);
    expect(hooks.connect(client, { password: undefined, cleanStart: true, will })).toEqual(verdict);
  });

  it('checks only the client of a subscription', async () => {
    const hooks = await hooksOf([filter]);
    expect(hooks.subscribe(device(), 'commands/1', 1)).toBeUndefined();
    expect(hooks.subscribe(device({ clientId: 'bad' }), 'a', 1)).toEqual(banned);
  });

  it('bans even if a later filter responds with 200', async () => {
    const flow = [{ filter: 'ConnectControl', jumpIf: { bannedClientOrTopicError: 'Mock' } }, { filter: 'Mock' }];
    const hooks = await hooksOf([filter, { kind: 'Mock', rules: [{ match: {}, code: 200 }] }], { flow });
    expect(hooks.publish(device(), message('a/b'), false)).toEqual(banned);
  });

  it('bans nothing with empty expressions', async () => {
    const hooks = await hooksOf([{ kind: 'ConnectControl', bannedClientRe: '', bannedTopicRe: '' }]);
    expect(hooks.publish(device(), message('a'), false)).toBeUndefined();
  });

  it('reports a wildcard in the list of topics', () => {
    const { schema } = connectControl;
    expect(schema.check?.(schema.spec.parse({ bannedTopics: ['a', 'b/#'] }))?.[0]?.[0]).toBe('bannedTopics[1]');
  });

  it('lets no HTTP request pass', () => {
    expect(new FilterBench(connectControl, bans).send().response?.status).toBe(500);
  });
});
