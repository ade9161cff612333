// Sends a view to one session. Tracks the proxy's position, the single change in flight, and that change's unsent
// messages. Nothing is queued: messages are built when the outlet accepts them, from units held only by reference.
//
// next-step.ts decides what comes next, and this file carries it out. session.ts supplies acks and timing.

import type { AsOf } from '#proxy/common/contract/as-of.ts';
import type { ToProxy } from '#proxy/common/contract/messages.ts';
import { type CompiledUnit, unsendable } from '#operator/compile/result.ts';
import type { Changed } from '../views/history.ts';
import { nextStep, type NextStep } from './next-step.ts';
import type { Rejections } from './rejections.ts';
import { isLarge, type LargeUnits } from './large-units.ts';
import { changeMessages, liveMessages, type SentUnit } from './split.ts';
import type { View } from '../views/view.ts';

export interface OutgoingDeps {
  readonly view: () => View;
  readonly rejections: Rejections;
  /** Returns false if the caller must wait for writable(). */
  readonly send: (message: ToProxy) => boolean;
  /** Called when the history does not reach back to the proxy's position. */
  readonly askTable: () => void;
  readonly large: LargeUnits;
  /** The last object change included in the view; null = not reported. */
  readonly holds: () => AsOf | null;
  /** Called when a change starts or continues, so its ack is pending. */
  readonly begun: () => void;
}

interface Changing {
  readonly version: string;
  readonly seq: number;
  readonly names: ReadonlySet<string>;
  /** The change's large units, by content digest. */
  readonly large: ReadonlyMap<string, CompiledUnit>;
}

const nothing: Changed = { versioned: new Set(), live: new Set() };

export class UnitSender {
  readonly counts = { changes: 0, live: 0 };
  /** The last acknowledged step and version; -1 and `` before the first ack. */
  ackedSeq = -1;
  ackedVersion = '';
  private readonly deps: OutgoingDeps;
  private open = false;
  /** The outlet is applying backpressure. */
  full = false;
  private versionedSeq = 0;
  private liveSeq = 0;
  private owed: Changed = nothing;
  private readonly gone = new Set<string>();
  private changing: Changing | null = null;
  private changeOut: Generator<ToProxy, void, void> | null = null;
  private liveOut: Generator<ToProxy, void, void> | null = null;
  /** The remaining pieces of a large unit. */
  private piecesOut: Generator<ToProxy, void, void> | null = null;
  private liveMessage = 0;
  private base = '';

  constructor(deps: OutgoingDeps) {
    this.deps = deps;
  }

  /** Starts from a proxy that has the view as of `step`. */
  startAt(step: number, version: string): void {
    this.start(nothing, step, version);
  }

  /** Starts from a proxy that has this table. */
  startFrom(table: ReadonlyMap<string, string>, version: string): void {
    this.start(this.deps.view().differs(table), this.deps.view().seq, version);
  }

  /** Sends nothing until the next start, and discards any change in flight. */
  stop(): void {
    this.open = false;
    this.changing = null;
    this.changeOut = null;
    this.liveOut = null;
    this.piecesOut = null;
  }

  /** A proxy requests missing content one at a time, and only what the change in flight has announced. */
  need(digest: string, from: number): void {
    const unit = this.changing?.large.get(digest);
    if (unit === undefined) return;
    this.piecesOut = this.deps.large.pieces(unit, from);
    this.pump();
  }

  /** What an ack of that version refers to: the change in flight or, if there is none, the previous one. */
  expects(version: string): 'change' | 'same' | 'nothing' {
    if (this.changing === null) return version === this.ackedVersion && this.ackedSeq !== -1 ? 'same' : 'nothing';
    return this.changing.version === version && this.changeOut === null ? 'change' : 'nothing';
  }

  /** Called when the change in flight was applied. Returns the names of the units in it. */
  acked(): ReadonlySet<string> {
    const changing = this.changing;
    if (changing === null) return nothing.versioned;
    this.ackedSeq = changing.seq;
    this.ackedVersion = changing.version;
    this.base = changing.version;
    this.changing = null;
    return changing.names;
  }

  writable(): void {
    this.full = false;
    this.pump();
  }

  /** Sends what may be sent now. Live messages go before the rest of a change. */
  pump(): void {
    while (this.open && !this.full) {
      if (this.sendPart(this.liveOut)) continue;
      this.liveOut = null;
      const step = this.decide();
      if (step.kind === 'live') {
        this.beginLive(step.names);
        continue;
      }
      if (this.sendPart(this.piecesOut)) {
        this.deps.begun();
        continue;
      }
      this.piecesOut = null;
      if (this.sendPart(this.changeOut)) {
        // A change counts as sent only after its last message, so that no ack can precede its commit.
        continue;
      }
      this.changeOut = null;
      if (!this.begin(step)) return;
    }
  }

  private start(owed: Changed, seq: number, version: string): void {
    this.owed = owed;
    this.gone.clear();
    this.versionedSeq = seq;
    this.liveSeq = seq;
    this.base = version;
    this.open = true;
    this.pump();
  }

  private sendPart(messages: Generator<ToProxy, void, void> | null): boolean {
    const next = messages?.next();
    if (next?.done !== false) return false;
    if (!this.deps.send(next.value)) this.full = true;
    if (messages === this.changeOut && next.value.type === 'commit') this.changeOut = null;
    return true;
  }

  private decide(): NextStep {
    const view = this.deps.view();
    const news = (seq: number): Changed | null => (seq === view.seq ? nothing : view.changedAfter(seq));
    return nextStep(
      {
        open: this.open,
        full: this.full,
        changing: this.changing !== null,
        first: this.ackedSeq === -1,
        unconfirmed: view.filledSeq > this.versionedSeq,
        owed: this.owed,
        gone: this.gone,
      },
      { versioned: news(this.versionedSeq)?.versioned ?? null, live: news(this.liveSeq)?.live ?? null },
    );
  }

  /** Returns whether there was something to do. */
  private begin(step: NextStep): boolean {
    switch (step.kind) {
      case 'wait':
        return false;
      case 'needTable':
        this.stop();
        this.deps.askTable();
        return true;
      case 'live':
        this.beginLive(step.names);
        return true;
      case 'change':
        this.beginChange(step.names);
        return true;
      case 'removeLive':
        this.liveOut = liveMessages([], [...step.names], () => ++this.liveMessage, this.deps.holds());
        this.gone.clear();
        return true;
      default:
        return step satisfies never;
    }
  }

  private beginLive(names: ReadonlySet<string>): void {
    const upserts: CompiledUnit[] = [];
    for (const name of names) {
      const unit = this.deps.view().unit(name);
      if (unit === undefined) {
        this.gone.add(name);
      } else {
        this.gone.delete(name);
        if (this.fits(unit)) upserts.push(unit);
      }
    }
    this.liveSeq = this.deps.view().seq;
    this.owed = { versioned: this.owed.versioned, live: nothing.live };
    this.counts.live++;
    this.liveOut = liveMessages(upserts, [], () => ++this.liveMessage, this.deps.holds());
  }

  private beginChange(names: ReadonlySet<string>): void {
    const upserts: SentUnit[] = [];
    const removes: string[] = [];
    const large = new Map<string, CompiledUnit>();
    for (const name of names) {
      const unit = this.deps.view().unit(name);
      if (unit === undefined) {
        this.deps.rejections.fits(name);
        removes.push(name);
      } else if (this.fits(unit)) {
        if (isLarge(unit)) {
          const announced = this.deps.large.announce(unit);
          large.set(announced.large.digest, unit);
          upserts.push({ unit: announced, bytes: Buffer.byteLength(JSON.stringify(announced)) });
        } else {
          upserts.push(unit);
        }
      }
    }
    const { version, seq } = this.deps.view();
    this.changing = { version, seq, names, large };
    this.versionedSeq = seq;
    this.owed = { versioned: nothing.versioned, live: this.owed.live };
    this.counts.changes++;
    this.changeOut = changeMessages({ version, base: this.base, upserts, removes, asOf: this.deps.holds() });
    this.deps.begun();
  }

  /** A unit that cannot be sent to this proxy is rejected here, and the proxy keeps its previous version. */
  private fits(compiled: CompiledUnit): boolean {
    const { name } = compiled.unit;
    const reason = unsendable(compiled);
    if (reason === null) this.deps.rejections.fits(name);
    else this.deps.rejections.refuse(name, reason);
    return reason === null;
  }
}
