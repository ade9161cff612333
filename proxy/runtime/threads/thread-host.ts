// Hosts a data plane at the thread's end of a port: turns the main thread's messages into calls and replies to them.
// Used both for worker threads and for the data path in the main thread.

import { measure } from './measure.ts';
import type { FleetValues, TopicName } from '#proxy/common/contract/reports/fleet-topics.ts';
import type { UnitState } from '#proxy/common/contract/reports/live-state.ts';
import type { Segment } from '#proxy/toolkit/cache/store/memory.ts';
import type { LiveChange, Rejection } from '#proxy/common/contract/messages.ts';
import type { Cut } from '#proxy/protocols/exchange/cut.ts';
import type { MeshCredentials } from '#proxy/common/contract/mesh-identity.ts';
import type { TicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';
import { contain, containEach, endThread, unitOwner } from '#proxy/common/process/contain.ts';
import type { FromThread, ReceivedStep, ResolvedNames, ServerNews, ToThread } from './thread-messages.ts';

/** The serving part of a data plane, without the thread's own concerns. */
export type ServingPlane = Omit<DataPlane, 'reopenLog' | 'tickets'>;

/** One data thread. Between prepare() and commit() or abort(), no part of the change serves traffic. */
export interface DataPlane {
  /** Builds the change next to the running state. Units that fail are returned and do not affect the others. */
  prepare(step: ReceivedStep): Promise<readonly Rejection[]>;
  /** Atomically activates everything prepared, except units that any thread rejected. */
  commit(rejected: readonly Rejection[]): void;
  abort(): void;
  live(change: LiveChange): void;
  resolved(names: ResolvedNames): void;
  servers(news: ServerNews): void;
  assignSeries?(name: string, slot: number, pages: readonly SharedArrayBuffer[]): void;
  releaseSeries(names: readonly string[]): void;
  states(): readonly UnitState[];
  tickets(secret: TicketSecret): void;
  meshCredentials?(credentials: MeshCredentials): void;
  /** Receives what other threads or proxies have reported. */
  topic?(topic: TopicName, values: FleetValues): void;
  cacheSegments?(segments: readonly Segment[]): void;
  takeTable?(id: number, table: SharedArrayBuffer | string): void;
  /** Handlers for `ThreadGroup.ask()`, by question. The input is not validated again. */
  readonly answers?: Readonly<Record<string, (input: never) => unknown>>;
  reopenLog(): void;
  /** Keeps accepting for `graceMs`, then resolves once all requests have ended. Aborts those left at the deadline. */
  drain(graceMs: number, deadlineMs: number): Promise<Cut>;
}

/**
 * Returns the handler for the main thread's messages. A throw ends the thread, and `failed` gets later errors. A
 * question, a live unit or a report that hits a bug fails alone.
 */
export function hostDataPlane(
  plane: DataPlane,
  answer: (message: FromThread) => void,
  failed: (error: unknown) => void = endThread,
): (message: ToThread<ReceivedStep>) => void {
  return (message) => {
    switch (message.type) {
      case 'prepare': {
        const { id } = message;
        plane
          .prepare(message)
          .then((rejected) => answer({ type: 'prepared', id, rejected }))
          .catch(failed);
        return;
      }
      case 'commit':
        plane.commit(message.rejected);
        answer({ type: 'committed', id: message.id });
        return;
      case 'abort':
        plane.abort();
        return;
      case 'live': {
        const { upserts, removes } = message.change;
        containEach(upserts, unitOwner, (some) => plane.live({ upserts: some, removes }));
        return;
      }
      case 'resolved':
        plane.resolved(message.names);
        return;
      case 'servers':
        plane.servers(message.news);
        return;
      case 'assignSeries':
        plane.assignSeries?.(message.name, message.slot, message.pages);
        return;
      case 'releaseSeries':
        plane.releaseSeries(message.names);
        return;
      case 'tickets':
        plane.tickets(message.secret);
        return;
      case 'meshCredentials':
        plane.meshCredentials?.(message.credentials);
        return;
      case 'topic':
        contain({ work: 'feature', topic: message.topic }, () => plane.topic?.(message.topic, message.values));
        return;
      case 'cacheSegments':
        plane.cacheSegments?.(message.segments);
        return;
      case 'table':
        plane.takeTable?.(message.id, message.table);
        return;
      case 'reopenLog':
        plane.reopenLog();
        return;
      case 'measure':
        answer({ type: 'stats', values: measure() });
        return;
      case 'states':
        answer({
          type: 'states',
          id: message.id,
          states: contain(
            { work: 'feature' },
            () => plane.states(),
            () => [],
          ),
        });
        return;
      case 'ask':
        // The main thread has validated the input for this question.
        contain<unknown>(
          { work: 'feature', question: message.question },
          async () => plane.answers?.[message.question]?.(message.input as never),
          () => undefined,
        )
          .then((value) => answer({ type: 'answer', id: message.id, value }))
          .catch(failed);
        return;
      case 'crash':
        throw new Error('the thread was asked to crash');
      case 'drain':
        plane.drain(message.graceMs, message.deadlineMs).then((cut) => answer({ type: 'drained', cut }), failed);
        return;
      default:
        message satisfies never;
    }
  };
}
