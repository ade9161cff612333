// Kafka: sends the request body as a message. It waits for the brokers unless `sync` is false, which compile also sets
// in a pipeline that only copies requests. Only `sync: true` makes a response of a success.

import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith, reject, rejection } from '#proxy/pipeline/answers.ts';
import { type Deferred, defineFilter, type RequestContext, type SideEffect } from '#proxy/pipeline/filter.ts';
import { withRequestBody } from '#proxy/pipeline/later.ts';
import { packetSlot } from '#proxy/pipeline/packet.ts';
import type { Message } from '#proxy/toolkit/kafka/brokers.ts';
import { choice, openQueue } from '#proxy/toolkit/kafka/queue.ts';
import { isTopic } from '#proxy/toolkit/kafka/topic.ts';
import { kafkaSchema } from './schema.ts';

const failure = JSON.stringify({ err: 'the message was not sent', code: 500 });

export const kafka = defineFilter({
  schema: kafkaSchema,
  async create(spec, scope) {
    const topicOf = choice(spec.topic);
    const keyOf = choice(spec.key ?? {});
    const queue = await openQueue(spec, scope);
    const noTopic = rejection(scope, 400, 'the request has no valid topic');
    const nothing = rejection(scope, 500, 'there is no request to send in this namespace');
    const full = rejection(scope, 503, 'the queue of unsent messages is full');

    function sendAndWait(
      ctx: RequestContext,
      topic: string,
      message: Message,
      queued?: SideEffect,
    ): Deferred<'sendErr'> | null {
      const token = ctx.defer<'sendErr'>();
      const isTaken = queue.add(topic, message, (error) => {
        if (ctx.aborted !== null) return;
        if (error === null) {
          if (queued !== undefined) queued.isDone = true;
          if (spec.sync === true) answerWith(ctx, 200);
          return token.complete('');
        }
        answerWith(ctx, 500, failure, HeaderList.of(['Content-Type', 'application/json']));
        ctx.fail(rejection(scope, 500, error.message));
        token.complete('sendErr');
      });
      return isTaken ? token : null;
    }

    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) {
          reject(ctx, nothing);
          return 'parseErr';
        }
        const topic = topicOf(request.headers);
        if (!isTopic(topic)) {
          reject(ctx, noTopic);
          return 'parseErr';
        }
        const queued = spec.sync === true ? undefined : ctx.sideEffects?.of(`${scope.id} ${topic}`);
        if (queued?.isDone === true) return '';
        const key = keyOf(request.headers);
        return withRequestBody(ctx, (error, value) => {
          if (error !== null) {
            reject(ctx, rejection(scope, error.status, error.detail));
            return 'parseErr';
          }
          const message = key === '' ? { value } : { key: Buffer.from(key, 'latin1'), value };
          // An MQTT broker acknowledges a message of QoS 1 or 2, even if its pipeline makes no response.
          const waits = spec.sync !== false || (scope.isCopy && (ctx.get(packetSlot)?.qos ?? 0) > 0);
          const sent = waits ? sendAndWait(ctx, topic, message, queued) : queue.add(topic, message) ? '' : null;
          if (queued !== undefined && !waits) queued.isDone = sent !== null;
          if (sent !== null) return sent;
          reject(ctx, full, HeaderList.of(['Retry-After', '1']));
          return 'sendErr';
        });
      },
      flush: queue.flush,
      dispose: queue.dispose,
    };
  },
});
