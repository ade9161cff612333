// The broker's hooks, implemented by pipelines. A packet runs through the current version of its pipeline as a request,
// and the outcome of the flow is the verdict. Any failure refuses the packet. A synchronous flow creates no promise.

import { readWhole } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import type { Body } from '#proxy/protocols/exchange/exchange.ts';
import type { Context, FlowEnd } from '#proxy/pipeline/context.ts';
import { type Packet, packetOf } from '#proxy/pipeline/packet.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { RareWarning, type Warn } from '#proxy/pipeline/rare-warning.ts';
import type { RequestObserver } from '#proxy/telemetry/metrics/record.ts';
import type { Client, PacketHooks, Refusal, Verdict } from './broker-types.ts';
import { packetContext, type PacketFacts } from './packet-request.ts';
import { splitShared } from '#proxy/common/primitives/mqtt-topics.ts';

/** `current` is null while the pipeline is missing or broken. */
interface Slot {
  readonly name: string;
  readonly current: PipelineInstance | null;
}

type PacketSlots = { readonly [type in Packet['type']]?: Slot | undefined };

/** Longer than KafkaMQTT waits for its brokers. */
export const maxRunMs = 30_000;
/** Per packet type and broker. The limits of a connection are not enough, because a run can outlive it. */
export const maxWaitingBytes = 128 * 1024 * 1024;
/** An estimate of what a run needs besides the payload. */
export const runOverheadBytes = 4096;
/** Bytes of a response that are read so that its connection can be reused. */
const maxDiscardedBytes = 64 * 1024;
const late = new ProxyError('DeadlineExceeded', `the pipeline took more than ${maxRunMs / 1000} s`);

/** `warn` is called with the reason why a pipeline cannot decide, once a minute for each packet type. */
export function packetHooks(slots: PacketSlots, warn?: Warn, observer?: RequestObserver): PacketHooks {
  const [connect, publish, subscribe, unsubscribe, disconnect] = (
    ['Connect', 'Publish', 'Subscribe', 'Unsubscribe', 'Disconnect'] as const
  ).map((type) => slots[type] && new PacketPipeline(slots[type], warn, observer));
  return {
    ...(connect && {
      connect: (client, { password, will, isNamedByClaim }) =>
        connect.run(client, { type: 'Connect', password, topic: will?.topic, isNamedByClaim }),
      // A missing pipeline refuses the client itself, with a code that makes it try again.
      provesNothing: () => slots.Connect?.current?.identifiesClients === false,
    }),
    ...(publish && {
      publish: (client, message, isWill) =>
        publish.run(client, { type: 'Publish', topic: message.topic, qos: message.qos, message, isWill }),
    }),
    ...(subscribe && {
      subscribe: (client, filter, qos) => subscribe.run(client, { type: 'Subscribe', ...splitShare(filter), qos }),
    }),
    ...(unsubscribe && {
      unsubscribe: (client, filter) => unsubscribe.run(client, { type: 'Unsubscribe', ...splitShare(filter) }),
    }),
    ...(disconnect && {
      disconnect: (client, reason) => void disconnect.run(client, { type: 'Disconnect', reason }),
    }),
  };
}

/** A check on a topic must also apply to shared subscriptions to that topic. */
function splitShare(text: string): Pick<PacketFacts, 'topic' | 'shareGroup'> {
  const { group, filter } = splitShared(text);
  return { topic: filter, shareGroup: group };
}

interface Run {
  readonly pipeline: PipelineInstance;
  readonly client: Client;
}

class PacketPipeline {
  private readonly slot: Slot;
  private readonly warning: RareWarning;
  private readonly observer: RequestObserver | undefined;
  private waitingBytes = 0;

  constructor(slot: Slot, warn: Warn | undefined, observer: RequestObserver | undefined) {
    this.slot = slot;
    this.observer = observer;
    this.warning = new RareWarning({ pipeline: slot.name }, warn);
  }

  run(client: Client, facts: PacketFacts): Verdict | Promise<Verdict> {
    const pipeline = this.slot.current;
    if (pipeline === null) return this.unavailable('the pipeline is missing or invalid; see `easegress status`');
    if (this.waitingBytes >= maxWaitingBytes) {
      return this.unavailable('too many packets are waiting; check the services that the pipeline calls');
    }
    const ctx = packetContext(client, facts, pipeline);
    const ends: FlowEnd[] = [];
    let wake: (() => void) | undefined;
    pipeline.retain();
    pipeline.run(ctx, (end) => {
      ends.push(end);
      wake?.();
    });
    if (ends.length > 0) return this.finish(ctx, { pipeline, client }, ends[0]);
    const timer = setTimeout(() => ctx.abort(late), maxRunMs).unref();
    const bytes = runOverheadBytes + (facts.topic?.length ?? 0) + (facts.message?.payload.length ?? 0);
    this.waitingBytes += bytes;
    return new Promise((resolve) => {
      wake = () => {
        clearTimeout(timer);
        this.waitingBytes -= bytes;
        resolve(this.finish(ctx, { pipeline, client }, ends[0]));
      };
    });
  }

  private finish(ctx: Context, { pipeline, client }: Run, end: FlowEnd | undefined): Verdict {
    const packet = packetOf(ctx);
    if (packet.type === 'Connect' && packet.username !== '') client.username = packet.username;
    const status = end === 'passed' || end === 'ended' ? statusOf(ctx) : 500;
    let durationMs = 0;
    for (const step of ctx.steps) durationMs += step.durationMs;
    this.observer?.packetDone?.({
      pipeline: pipeline.name,
      status,
      error: null,
      durationMs,
      bytesIn: 0,
      bytesOut: 0,
      traces: ctx.traces,
      upstreams: ctx.upstreamNotes ?? [],
    });
    discard(ctx.close(ctx.aborted)?.body ?? null, () => {
      ctx.runDoneHooks();
      pipeline.release();
    });
    if (packet.isBanned) return { kind: 'refuse', reason: 'banned', disconnect: true };
    if (status < 300) return undefined;
    // After these failures, all that a device can do is retry.
    if (status >= 500 || status < 400 || status === 404 || status === 405 || status === 408) {
      return this.unavailable((ctx.aborted ?? ctx.failure)?.message ?? `the response has status ${status}`);
    }
    if (status === 401 && packet.type === 'Connect') return { kind: 'refuse', reason: 'badCredentials' };
    return { kind: 'refuse', reason: refusals.get(status) ?? 'notAuthorized' };
  }

  private unavailable(reason: string): Verdict {
    this.warning.report('MQTT packets are refused because their pipeline fails', reason, performance.now());
    return { kind: 'refuse', reason: 'unavailable' };
  }
}

const refusals = new Map<number, Refusal>([
  [400, 'invalid'],
  [413, 'quotaExceeded'],
  [415, 'invalid'],
  [422, 'invalid'],
  [429, 'quotaExceeded'],
]);

/** Unlike a request, a packet needs no response. Without one, a failure in any namespace counts. */
function statusOf(ctx: Context): number {
  const { answer, failure, unmapped } = ctx;
  if (answer !== null) return answer.status < 300 && unmapped && failure !== null ? failure.status : answer.status;
  if (failure !== null) return failure.status;
  for (const { status } of ctx.responses.values()) if (status >= 300) return status;
  return unmapped ? 403 : 200;
}

function discard(body: Body | null, done: () => void): void {
  if (body === null) return done();
  const { promise, resolve } = Promise.withResolvers<void>();
  const timer = setTimeout(() => {
    body.cancel(late);
    resolve();
  }, maxRunMs).unref();
  readWhole(body, maxDiscardedBytes, () => {
    clearTimeout(timer);
    resolve();
  });
  void promise.then(done);
}
