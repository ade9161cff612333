// Kafka: sends the request body as a message. Without `sync` it does not wait for the broker, and the response is left
// to a later filter.

import { HeaderList } from '#proxy/exchange/headers.ts';
import { answerWith, reject, rejection } from '#proxy/pipeline/answers.ts';
import { defineFilter, type RequestContext } from '#proxy/pipeline/filter.ts';
import { withRequestBody } from '#proxy/pipeline/later.ts';
import { Batches, type Message } from './batches.ts';
import { openSender } from './producer.ts';
import { kafkaSchema } from './schema.ts';
import { securityOf } from './security.ts';
import { isTopic } from './topic.ts';

const failure = JSON.stringify({ err: 'the message was not sent', code: 500 });

export const kafka = defineFilter({
  schema: kafkaSchema,
  async create(spec, scope) {
    const topicOf = choice(spec.topic);
    const keyOf = choice(spec.key ?? {});
    const trouble = scope.trouble(`kafka://${spec.backend.join(',')}`);
    const sender = await openSender(spec.backend, scope, { ...securityOf(spec, scope), partitioner: spec.partitioner });
    const batches = new Batches({
      send: (topic, messages) => sender.send(topic, messages),
      timer: (ms, fn) => scope.timer(ms, fn),
      now: () => scope.now(),
    });
    const noTopic = rejection(scope, 400, 'the request has no valid topic');
    const nothing = rejection(scope, 500, 'there is no request to send in this namespace');
    const full = rejection(scope, 503, 'the queue of unsent messages is full');

    function note(error: Error | null): void {
      scope.count(error === null ? 'sent' : 'lost');
      if (error !== null) trouble(error);
    }

    function sendAndWait(ctx: RequestContext, topic: string, message: Message): ReturnType<typeof ctx.defer> | null {
      const token = ctx.defer();
      const isTaken = batches.add(topic, message, (error) => {
        note(error);
        if (ctx.aborted !== null) return;
        if (error === null) {
          answerWith(ctx, 200);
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
        const key = keyOf(request.headers);
        return withRequestBody(ctx, (error, value) => {
          if (error !== null) {
            reject(ctx, rejection(scope, error.status, error.message));
            return 'parseErr';
          }
          const message = key === '' ? { value } : { key: Buffer.from(key, 'latin1'), value };
          const sent = spec.sync ? sendAndWait(ctx, topic, message) : batches.add(topic, message, note) ? '' : null;
          if (sent !== null) return sent;
          reject(ctx, full, HeaderList.of(['Retry-After', '1']));
          return 'sendErr';
        });
      },
      flush: () => batches.emptied(),
      dispose() {
        batches[Symbol.dispose]();
        // Leaves time to send the last messages.
        scope.timer(closeMs, () => sender[Symbol.dispose]());
      },
    };
  },
});

const closeMs = 15_000;

interface Choice {
  readonly default?: string | undefined;
  readonly dynamic?: { readonly header: string } | undefined;
}

/** Header values have one character per byte, as has the result. */
function choice({ default: fixed = '', dynamic }: Choice): (headers: HeaderList) => string {
  const other = Buffer.from(fixed).toString('latin1');
  if (dynamic === undefined) return () => other;
  const name = dynamic.header.toLowerCase();
  return (headers) => headers.get(name) || other;
}
