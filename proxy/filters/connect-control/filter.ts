// ConnectControl: bans clients by their ID, and by the topics of their messages and wills.

import { reject, rejection } from '#proxy/pipeline/answers.ts';
import { defineFilter } from '#proxy/pipeline/filter.ts';
import { packetOf } from '#proxy/pipeline/packet.ts';
import { beginEffort, compile } from '#proxy/common/primitives/text/regexp.ts';
import { connectControlSchema } from './schema.ts';

export const connectControl = defineFilter({
  schema: connectControlSchema,
  create(spec, scope) {
    const isBannedClient = matcher(spec.bannedClients, spec.bannedClientRe);
    const isBannedTopic = matcher(spec.bannedTopics, spec.bannedTopicRe);
    const banned = rejection(scope, 403, 'the client or the topic is banned');
    return {
      handle(ctx) {
        const packet = packetOf(ctx);
        const { type, clientId, topic } = packet;
        if (type === 'Disconnect') return '';
        beginEffort();
        const publishes = type === 'Publish' || (type === 'Connect' && topic !== '');
        if (!isBannedClient(clientId) && !(publishes && isBannedTopic(topic))) return '';
        packet.isBanned = true;
        scope.count('banned');
        reject(ctx, banned);
        return 'bannedClientOrTopicError';
      },
    };
  },
});

/** An empty expression bans nothing, as in Easegress. */
function matcher(texts: readonly string[], expression = ''): (text: string) => boolean {
  const listed = new Set(texts);
  const pattern = expression === '' ? null : compile(expression);
  return (text) => listed.has(text) || pattern?.test(text) === true;
}
