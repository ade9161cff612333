import { z } from 'zod';
import { each, weakerIfRemoved, weakerIfUnset } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { list, regexpField, text } from '#proxy/common/primitives/schema/fields.ts';
import { literalCondition } from '#proxy/common/primitives/schema/syntax.ts';

export const connectControlSchema = defineFilterSchema({
  kind: 'ConnectControl',
  description: 'Disconnects MQTT clients that are banned, or that publish to a banned topic.',
  spec: z.strictObject({
    bannedClients: list(text('Client ID.'), 10_000, 'Banned client IDs.')
      .meta({ protects: true })
      .default([])
      .meta(literalCondition('use `bannedClientRe`')),
    bannedClientRe: regexpField('Bans client IDs that contain a match.').meta({ protects: true }).optional(),
    bannedTopics: list(text('Topic.'), 10_000, 'Banned topics, without wildcards.')
      .meta({ protects: true })
      .default([]),
    bannedTopicRe: regexpField('Bans topics that contain a match.').meta({ protects: true }).optional(),
  }),
  results: ['bannedClientOrTopicError'],
  role: 'guard',
  access: {
    ...each(weakerIfRemoved, 'bannedClients', 'bannedTopics'),
    ...each(weakerIfUnset, 'bannedClientRe', 'bannedTopicRe'),
  },
  status: 'stable',
  untrusted: 'yes',
  forPackets: true,
  events: ['banned'],
  check: ({ bannedTopics }) =>
    bannedTopics.flatMap((topic, index): [string, string][] => {
      if (!/[+#]/.test(topic)) return [];
      const found = JSON.stringify(topic.slice(0, 80));
      return [[`bannedTopics[${index}]`, `${found} has a wildcard and would ban nothing; use \`bannedTopicRe\``]];
    }),
});
