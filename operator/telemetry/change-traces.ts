// Makes one trace of each turn of the loop. Changes that are compiled together share it.
//
//   change ─┬─ hold off ─ compile ─ push ─ compute status
//           ├─ acknowledge     one per proxy, from the push to its ack
//           └─ write status    one per request to the API server
//
// Nothing signals that a change needs no further write, so a trace stays open for a while and then ends with its last span.

import { type Attributes, ROOT_CONTEXT, type Span, SpanStatusCode, trace, type Tracer } from '@opentelemetry/api';
import type { CompiledUnit } from '#operator/compile/result.ts';
import type { ChangeObserver, Turn } from '#operator/control/loop/change-observer.ts';
import { type AckState, noAcks, type SessionAcks } from '#operator/fleet/publish/acks.ts';
import { keyOf } from '#operator/resources/object.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import type { Clock } from '#proxy/common/process/clock.ts';

/**
 * `followed` limits the objects, proxies and status writes in one trace. `openMs` exceeds the 10 s that a proxy has to
 * ack.
 */
export const traceBounds = { open: 64, followed: 16, units: 64, openMs: 12_000 };

interface OpenTrace {
  readonly root: Span;
  readonly objects: ReadonlySet<string>;
  /** The inputs of the changed units, by name. */
  readonly inputs: ReadonlyMap<string, string>;
  /** The proxies that have not acknowledged yet, with their units of the change, by session. */
  readonly awaited: Map<string, { readonly proxy: string; readonly units: readonly CompiledUnit[] }>;
  readonly published: number;
  readonly cancel: () => void;
  writes: number;
  ended: number;
}

interface Step {
  readonly from: number;
  readonly to?: number;
  readonly attributes?: Attributes;
  readonly error?: string | undefined;
}

export class ChangeTraces implements ChangeObserver, Disposable {
  private readonly tracer: Tracer;
  private readonly clock: Clock;
  /** Oldest first. */
  private readonly open = new Set<OpenTrace>();
  private acks = noAcks;
  private cancelCheck: (() => void) | null = null;

  constructor(tracer: Tracer, clock: Clock) {
    this.tracer = tracer;
    this.clock = clock;
  }

  turned({ objects, delta, times }: Turn): void {
    const { upserts, removes, diagnostics } = delta;
    // Most events of a cluster are about Services and Pods that no route uses.
    if (upserts.length + removes.length + diagnostics.size === 0) return;
    const named = objects.slice(0, traceBounds.followed);
    const attributes = { 'easegress.objects': named, 'easegress.objects.count': objects.length };
    const root = this.tracer.startSpan('change', { startTime: times.received, attributes }, ROOT_CONTEXT);
    if (!root.isRecording()) return;
    const [oldest] = this.open;
    if (oldest !== undefined && this.open.size >= traceBounds.open) this.end(oldest);
    const units = upserts.slice(0, traceBounds.units);
    const open: OpenTrace = {
      root,
      objects: new Set([
        ...named,
        ...[...diagnostics.keys()].slice(0, traceBounds.followed),
        ...units.flatMap(({ unit }) => unit.origins.map(keyOf)),
      ]),
      inputs: new Map(units.map(({ unit, inputs }) => [unit.name, inputs])),
      awaited: this.receiversOf(units),
      published: times.published,
      cancel: this.clock.timer(traceBounds.openMs, () => this.expire(open)),
      writes: 0,
      ended: times.ended,
    };
    this.open.add(open);
    const error = [...diagnostics.values()].flat().find(({ severity }) => severity === 'error')?.code;
    const counts = { 'easegress.units.changed': upserts.length, 'easegress.units.removed': removes.length };
    if (times.received < times.begun) this.add(open, 'hold off', { from: times.received, to: times.begun });
    this.add(open, 'compile', { from: times.begun, to: times.compiled, error });
    this.add(open, 'push', { from: times.compiled, to: times.published, attributes: counts });
    this.add(open, 'compute status', { from: times.published, to: times.ended });
    // The proxies of a faster replica may have the change already.
    this.acked(this.acks);
  }

  acked(acks: AckState): void {
    this.acks = acks;
    // Batch the checks: scanning all sessions for every ack would be quadratic in the number of proxies.
    if (this.open.size > 0) this.cancelCheck ??= this.clock.timer(1, () => this.checkAcks());
  }

  private checkAcks(): void {
    const { acks } = this;
    this.cancelCheck = null;
    for (const open of this.open) {
      for (const [id, { proxy, units }] of open.awaited) {
        const session = acks.sessions.find((each) => each.id === id);
        const [rejection] = units.flatMap(({ unit }) => session?.rejected.get(unit.name) ?? []);
        if (session !== undefined && units.some((unit) => this.isBehind(session, unit))) continue;
        open.awaited.delete(id);
        const error = session === undefined ? 'the proxy has disconnected' : rejection?.code;
        this.add(open, 'acknowledge', { from: open.published, attributes: { 'easegress.proxy': proxy }, error });
      }
    }
  }

  async writing(key: string, write: () => Promise<void>): Promise<void> {
    const from = this.clock.now();
    let error: string | undefined;
    try {
      await write();
    } catch (thrown) {
      error = messageOf(thrown);
      throw thrown;
    } finally {
      const open = [...this.open].findLast(({ objects, published }) => published <= from && objects.has(key));
      if (open !== undefined && open.writes++ < traceBounds.followed)
        this.add(open, 'write status', { from, attributes: { 'easegress.object': key }, error });
    }
  }

  [Symbol.dispose](): void {
    this.cancelCheck?.();
    for (const open of this.open) this.end(open);
  }

  /** A later change may have replaced the unit. The proxy then skips to that version. */
  private isBehind(session: SessionAcks, { unit: { name } }: CompiledUnit): boolean {
    const latest = [...this.open].findLast(({ inputs }) => inputs.has(name))?.inputs.get(name);
    return session.holds(name) && session.applied(name) !== latest;
  }

  private receiversOf(changed: readonly CompiledUnit[]): OpenTrace['awaited'] {
    const receivers: OpenTrace['awaited'] = new Map();
    for (const { id, proxy, holds } of this.acks.sessions) {
      const units = changed.filter(({ unit }) => holds(unit.name));
      if (units.length > 0 && receivers.set(id, { proxy, units }).size === traceBounds.followed) break;
    }
    return receivers;
  }

  private add(open: OpenTrace, name: string, { from, to = this.clock.now(), attributes = {}, error }: Step): void {
    const span = this.tracer.startSpan(name, { startTime: from, attributes }, trace.setSpan(ROOT_CONTEXT, open.root));
    if (error !== undefined) span.setStatus({ code: SpanStatusCode.ERROR, message: error });
    span.end(to);
    open.ended = Math.max(open.ended, to);
  }

  private expire(open: OpenTrace): void {
    const error = 'the proxy has not acknowledged the change';
    for (const { proxy } of open.awaited.values())
      this.add(open, 'acknowledge', { from: open.published, attributes: { 'easegress.proxy': proxy }, error });
    this.end(open);
  }

  private end(open: OpenTrace): void {
    open.cancel();
    open.root.end(open.ended);
    this.open.delete(open);
  }
}
