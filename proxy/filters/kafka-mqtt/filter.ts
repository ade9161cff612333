// KafkaMQTT: sends the message of a Publish packet to Kafka. With QoS 1 and 2 the flow waits until Kafka has it, so that
// the client's acknowledgement means that the message is stored. Other packets pass.

import { reject, rejection } from '#proxy/pipeline/answers.ts';
import { defineFilter, type RequestContext } from '#proxy/pipeline/filter.ts';
import { type ResultOrToken, withRequestBody } from '#proxy/pipeline/later.ts';
import { packetOf } from '#proxy/pipeline/packet.ts';
import type { Message } from '#proxy/toolkit/kafka/brokers.ts';
import { openQueue } from '#proxy/toolkit/kafka/queue.ts';
import { recordBuilder } from './record.ts';
import { kafkaMqttSchema } from './schema.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof kafkaMqttSchema>;

export const kafkaMqtt = defineFilter({
  schema: kafkaMqttSchema,
  async create(spec, scope) {
    const recordOf = recordBuilder(spec);
    const trouble = scope.trouble(`kafka://${spec.backend.join(',')}`, 'cannot make a Kafka record of a message');
    const queue = await openQueue(spec, scope);
    const full = rejection(scope, 503, 'the queue of unsent messages is full');
    const unsent = rejection(scope, 503, 'Kafka did not accept the message');
    const invalid = rejection(scope, 400, 'the message cannot be converted to a Kafka record');

    function refuse(ctx: RequestContext, reason: string): Result {
      scope.count('invalid');
      trouble(reason);
      reject(ctx, invalid);
      return 'getDataFailed';
    }

    function send(ctx: RequestContext, topic: string, message: Message): ResultOrToken<Result> {
      const token = packetOf(ctx).qos === 0 ? null : ctx.defer<Result>();
      const isTaken = queue.add(topic, message, (error) => {
        if (token === null || ctx.aborted !== null) return;
        if (error === null) return token.complete(succeed(ctx));
        reject(ctx, unsent);
        token.complete('sendErr');
      });
      if (isTaken) return token ?? succeed(ctx);
      reject(ctx, full);
      return 'sendErr';
    }

    return {
      handle(ctx) {
        const packet = packetOf(ctx);
        if (packet.type !== 'Publish') return '';
        const { request, data } = ctx;
        if (request === null) return refuse(ctx, 'there is no request to send in this namespace');
        return withRequestBody(ctx, (error, payload) => {
          const record = error?.message ?? recordOf({ packet, headers: request.headers, data, payload });
          return typeof record === 'string' ? refuse(ctx, record) : send(ctx, record.topic, record.message);
        });
      },
      flush: queue.flush,
      dispose: queue.dispose,
    };
  },
});

/** If the flow has jumped here because a server failed, that failure no longer causes the message to be rejected. */
function succeed(ctx: RequestContext): Result {
  if (ctx.response !== null && ctx.response.status >= 500) {
    ctx.response = null;
    ctx.fail(null);
  }
  return '';
}
