// Kafka: sends the request body as a message. It waits for the brokers unless `sync` is false, or the message is only a
// copy (copy.ts). Only `sync: true` makes a response of a success.

import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { answerWith, reject, rejection } from '#proxy/pipeline/answers.ts';
import {
  type Deferred,
  defineFilter,
  type FilterScope,
  type PipelineRequest,
  type RequestContext,
  type SideEffect,
} from '#proxy/pipeline/filter.ts';
import { type ResultOrToken, withRequestBody } from '#proxy/pipeline/later.ts';
import { packetSlot } from '#proxy/pipeline/packet.ts';
import type { Message } from '#proxy/toolkit/kafka/brokers.ts';
import type { Done } from '#proxy/toolkit/kafka/partition.ts';
import { choice, openQueue } from '#proxy/toolkit/kafka/queue.ts';
import { isTopic } from '#proxy/toolkit/kafka/topic.ts';
import { copyBody, type Delivery, holdConfirmation, type Result } from './copy.ts';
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

    /** The copies of requests that may pass this filter again on another route. */
    const deliveries = new WeakMap<SideEffect, Delivery>();

    function sendCopy(ctx: RequestContext, request: PipelineRequest): ResultOrToken<Result> {
      const [topic, key] = [topicOf(request.headers), keyOf(request.headers)];
      const queued = ctx.sideEffects?.of(`${scope.id} ${topic}`);
      const { promise, resolve } = Promise.withResolvers<ProxyError | null>();
      if (ctx.copy === 'beforeBackend' && (spec.sync === undefined || scope.isCopy))
        holdConfirmation(ctx, (queued && deliveries.get(queued)) ?? promise, (response, error) => {
          response.body?.cancel(null);
          const headers = HeaderList.of(error === full ? ['Retry-After', '1'] : ['Content-Type', 'application/json']);
          const body = error.status === 500 ? new BufferBody(Buffer.from(failure)) : null;
          Object.assign(response, { status: error.status, reason: '', headers, body });
          ctx.fail(error);
        });
      if (queued?.isDone === true) return '';
      if (queued !== undefined) {
        queued.isDone = true;
        deliveries.set(queued, promise);
      }
      // A flow may end at the result by its `jumpIf`, unless the request is already on its way to the backend.
      let mayEndFlow = ctx.copy === 'beforeBackend' && ctx.isTolerated('parseErr');
      const drop = (error: ProxyError): Result => {
        if (mayEndFlow && error !== full) reject(ctx, error);
        if (error !== full) scope.count('lost');
        ctx.addTag(error.message);
        resolve(error);
        return error === full ? 'sendErr' : 'parseErr';
      };
      if (!isTopic(topic)) return drop(noTopic);
      const result = copyBody(ctx, request, (error, value) =>
        error !== null
          ? drop(rejection(scope, error.status, error.detail))
          : queue.add(topic, messageOf(key, value), settling(resolve, scope))
            ? ''
            : drop(full),
      );
      mayEndFlow = false;
      return result;
    }

    return {
      handle(ctx) {
        const { request } = ctx;
        if (ctx.copy !== null) return request === null ? 'parseErr' : sendCopy(ctx, request);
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
          const message = messageOf(key, value);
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

function messageOf(key: string, value: Buffer): Message {
  return key === '' ? { value } : { key: Buffer.from(key, 'latin1'), value };
}

/** The queue keeps this callback until the brokers answer, so it is made where it cannot capture the request. */
function settling(resolve: (error: ProxyError | null) => void, scope: FilterScope): Done {
  return (error) => resolve(error && rejection(scope, 500, error.message));
}
