// Collects the live states of a proxy from its data threads and from parts of the main thread, and adds the objects that
// they belong to.

import {
  maxStateText,
  mostUrgent,
  type ReportedState,
  type UnitState,
} from '#proxy/common/contract/reports/live-state.ts';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';
import { truncated } from '#proxy/common/primitives/text/wording.ts';

export interface LiveStatesDeps {
  /** The name of this proxy, which differs from that of another proxy on the same machine. */
  readonly proxy: () => string;
  readonly ofThreads: () => Promise<readonly UnitState[]>;
  readonly unit: (name: string) => WireUnit | undefined;
}

type Label = Pick<ReportedState, 'object' | 'pool'>;

export class LiveStates {
  private readonly deps: LiveStatesDeps;
  private readonly sources: (() => Iterable<UnitState>)[] = [];
  /** Cached for the units that had a state last time. Units are stored packed, so looking one up is expensive. */
  private labels = new Map<string, Label>();

  constructor(deps: LiveStatesDeps) {
    this.deps = deps;
  }

  /** For state that lives in the main thread. */
  add(source: () => Iterable<UnitState>): void {
    this.sources.push(source);
  }

  async collect(): Promise<ReportedState[]> {
    const all = [...this.sources.flatMap((source) => mostUrgent(source())), ...(await this.deps.ofThreads())];
    const known = this.labels;
    this.labels = new Map();
    return mostUrgent(new Map(all.map((state) => [keyOf(state), state])).values()).map((state) => {
      const label = this.labels.get(state.unit) ?? known.get(state.unit) ?? labelOf(this.deps.unit(state.unit));
      this.labels.set(state.unit, label);
      return reported(state, label, this.deps.proxy());
    });
  }

  /** This proxy's part of the fleet topic `states`. */
  async part(): Promise<Record<string, ReportedState>> {
    const states = await this.collect();
    return Object.fromEntries(states.map((state) => [sha256(keyOf(state)).toString('base64url', 0, 9), state]));
  }
}

function keyOf({ unit, kind, subject, state }: UnitState): string {
  return `${unit}\n${kind}\n${subject}\n${state}`;
}

function labelOf(unit: WireUnit | undefined): Label {
  const origin = unit?.origins[0];
  const content = unit?.kind === 'upstream' ? unit.content : null;
  return {
    object: origin === undefined ? '' : `${origin.kind} ${origin.namespace}/${origin.name}`,
    pool: typeof content === 'object' && content !== null && 'title' in content ? String(content.title) : '',
  };
}

const yearMs = 365 * 86_400_000;

function reported(live: UnitState, label: Label, proxy: string): ReportedState {
  const { unit, kind, subject, state, degraded, reason, figures, forMs = 0 } = live;
  return {
    unit,
    ...label,
    kind: truncated(kind, maxStateText),
    subject: truncated(subject, maxStateText),
    state: truncated(state, maxStateText),
    degraded,
    reason: truncated(reason, maxStateText),
    // One text that is too long would make operators drop the whole report.
    ...(figures !== undefined && reason.length <= maxStateText && { figures }),
    until: forMs > 0 && forMs < yearMs ? new Date(Date.now() + forMs).toISOString() : null,
    proxies: 1,
    hosts: [proxy],
  };
}
