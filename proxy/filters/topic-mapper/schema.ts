// Fields of TopicMapper, which turns the levels of an MQTT topic into a topic and headers for Kafka.

import { z } from 'zod';
import { harmless } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { integer, list, map, regexpField, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { quoted } from '#proxy/common/primitives/text/wording.ts';

const policySchema = z.strictObject({
  name: requiredText('Name of the policy.'),
  topicIndex: integer('Level that selects the topic, counted from 0.', 0, 1000).default(0),
  route: list(
    z.strictObject({
      topic: requiredText('Resulting topic.'),
      exprs: list(regexpField('Expression.'), 64, 'The level must contain a match of one of them.'),
    }),
    256,
    'Topics, tried in order.',
  ),
  headers: map(text('Name of the header.'), 64, 'Names of headers, by the level that is their value.').default({}),
});

const spec = z.strictObject({
  matchIndex: integer('Level that selects the policy, counted from 0.', 0, 1000).default(0),
  route: list(
    z.strictObject({
      name: requiredText('Name of a policy.'),
      matchExpr: regexpField('The level must contain a match.'),
    }),
    256,
    'Selects a policy; the first match wins.',
  ),
  policies: list(policySchema, 256, 'Policies.'),
  setKV: z
    .strictObject({
      topic: text('Key for the topic.').optional(),
      headers: text('Key for the headers.').optional(),
    })
    .meta({ description: 'Keys in the data of the request, where later filters find the outcome.' }),
});

type Spec = z.infer<typeof spec>;
type Finding = [path: string, message: string];

export const topicMapperSchema = defineFilterSchema({
  kind: 'TopicMapper',
  description: 'Maps the topic of an MQTT message to a topic and headers for Kafka.',
  spec,
  results: ['MQTTTopicMapFailed'],
  role: 'adaptor',
  placement: () => ({ packetType: 'Publish' }),
  access: harmless('matchIndex', 'route', 'policies', 'setKV'),
  status: 'stable',
  untrusted: 'yes',
  forPackets: true,
  events: ['unmapped'],
  check: (fields) => [...checkPolicies(fields), ...checkKeys(fields.setKV)],
  unlikeEasegress: () => [
    [
      'route',
      'a message whose topic is not mapped is refused, not acknowledged; add `jumpIf: {MQTTTopicMapFailed: END}` to accept it',
    ],
  ],
});

function* checkPolicies({ route, policies }: Spec): Generator<Finding> {
  const names = policies.map(({ name }) => name);
  for (const [index, { name }] of route.entries()) {
    if (!names.includes(name))
      yield [`route[${index}].name`, `there is no policy ${quoted(name)}; add it to \`policies\``];
  }
  for (const [index, { name, headers }] of policies.entries()) {
    if (names.indexOf(name) < index)
      yield [`policies[${index}].name`, `${quoted(name)} is used twice; rename one policy`];
    for (const level of Object.keys(headers).filter((key) => !/^\d+$/.test(key))) {
      yield [
        `policies[${index}].headers`,
        `${quoted(level)} is not a level; write the number first, as in \`1: device\``,
      ];
    }
  }
}

function* checkKeys({ topic = '', headers = '' }: Spec['setKV']): Generator<Finding> {
  if (topic === headers) yield ['setKV', 'set `topic`, `headers` or both, to different keys'];
  for (const [field, key] of Object.entries({ topic, headers })) {
    if (['PIPELINE', 'mqtt', '__proto__'].includes(key))
      yield [`setKV.${field}`, `${quoted(key)} is reserved; use another key`];
  }
}
