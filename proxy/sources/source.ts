// Where a proxy's units come from while it runs: the push stream of an operator, or the operator in the same process.
// A source calls apply() for one change at a time and live() whenever it likes; the sink is the runtime.

import type { FleetState } from '#proxy/contract/fleet-topics.ts';
import type { LiveChange, Rejection, UnitChange } from '#proxy/contract/messages.ts';
import type { LargeFigures } from './large-contents.ts';
import type { TicketSecret } from '#proxy/primitives/crypto/ticket-keys.ts';

export interface UnitTable {
  /** Version of the view that was applied last, `` = none. */
  readonly version: string;
  /** name → hash of every unit the proxy has, live ones included. */
  readonly entries: Readonly<Record<string, string>>;
}

export interface ApplyResult {
  /** The version of the change, or of a newer one that was merged with it. */
  readonly version: string;
  /** All rejections as they stand, also of earlier changes. */
  readonly rejected: readonly Rejection[];
}

export interface UnitSink {
  /**
   * Resolves once every data thread serves the change. A rejected unit kept its previous build. An empty change
   * counts: it tells that the proxy has what the operator has, which makes it ready.
   */
  apply(change: UnitChange): Promise<ApplyResult>;
  live(change: LiveChange): void;
  /** Sets the fleet's session ticket secret. Optional, because not every sink terminates TLS. */
  tickets?(secret: TicketSecret): void;
  /** Set by the source. Called when the verdict on the version applied last changes later: a port that became free. */
  onVerdict: ((result: ApplyResult) => void) | null;
  table(): UnitTable;
  /** Not every sink belongs to a fleet. */
  readonly fleet?: FleetMember;
  /** Content of a large unit that it has, by digest. */
  largeContent?(digest: string): unknown;
}

/** What a proxy tells its fleet, and hears of it, beside units. */
export interface FleetMember {
  /** Set by the source. Lossy: false when no operator hears it. */
  report: ((topic: string, payload: unknown) => boolean) | null;
  /** An operator hears reports from now on. */
  connected(): void;
  /** The reports of all proxies, merged. */
  hear(topic: string, state: FleetState): void;
  /** On rejection, the error's message is sent to the operator. */
  answer(question: string, input: unknown, signal: AbortSignal): Promise<unknown>;
}

export interface UnitSource extends AsyncDisposable {
  /** Starts the source and resolves immediately. An unreachable operator is not an error. */
  start(sink: UnitSink): Promise<void>;
}

/** What pages and metrics may ask of a push stream. */
export interface StreamStatus {
  readonly connected: boolean;
  /** Something that this operator sent was applied and acknowledged. */
  readonly inStep: boolean;
  /** `host:port` of the last operator that answered, `` = none yet. */
  readonly operator: string;
  readonly attempts: number;
  /** Operators that lagged behind this proxy: refused, or accepted after a minute without an alternative. */
  readonly older: { readonly refused: number; readonly accepted: number };
  readonly lastError: string;
  /** Contents of large units. */
  readonly large: LargeFigures;
}
