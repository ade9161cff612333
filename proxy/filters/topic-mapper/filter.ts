// TopicMapper: one level of the topic selects a policy, and another one the resulting topic. The outcome goes into the
// data of the request. The message itself keeps its topic.

import { defineFilter } from '#proxy/pipeline/filter.ts';
import { packetOf } from '#proxy/pipeline/packet.ts';
import { beginEffort, compile, type Regexp } from '#proxy/common/primitives/text/regexp.ts';
import { topicMapperSchema } from './schema.ts';

export const topicMapper = defineFilter({
  schema: topicMapperSchema,
  create(spec, scope) {
    const policies = new Map(
      spec.policies.map(({ name, topicIndex, route, headers }) => {
        const topics = route.flatMap(({ topic, exprs }) => exprs.map((expr) => [compile(expr), topic] as const));
        return [name, { topicIndex, topics, headers: Object.entries(headers) }];
      }),
    );
    const routes = spec.route.map(({ name, matchExpr }) => [compile(matchExpr), policies.get(name)] as const);
    const { topic: topicKey = '', headers: headersKey = '' } = spec.setKV;
    return {
      handle(ctx) {
        const packet = packetOf(ctx);
        if (packet.type !== 'Publish') return '';
        const levels = packet.topic.split('/');
        if (levels[0] === '') levels.shift();
        beginEffort();
        const policy = firstMatch(routes, levels[spec.matchIndex]);
        const topic = policy && firstMatch(policy.topics, levels[policy.topicIndex]);
        if (policy === undefined || topic === undefined) {
          scope.count('unmapped');
          return 'MQTTTopicMapFailed';
        }
        if (topicKey !== '') ctx.data[topicKey] = topic;
        if (headersKey !== '') {
          const headers = policy.headers.map(([level, name]) => [name, levels[Number(level)]] as const);
          ctx.data[headersKey] = Object.fromEntries(headers.filter(([, value]) => value !== undefined));
        }
        return '';
      },
    };
  },
});

function firstMatch<T>(choices: readonly (readonly [Regexp, T])[], level: string | undefined): T | undefined {
  return level === undefined ? undefined : choices.find(([pattern]) => pattern.test(level))?.[1];
}
