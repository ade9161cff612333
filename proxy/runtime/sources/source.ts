// Where a running proxy gets its units: an operator's push stream, or the operator in the same process. A source calls
// apply() for one change at a time, and live() at any time. The sink is the runtime.

import type { FleetState } from '#proxy/common/contract/reports/fleet-topics.ts';
import type { RefreshCall, RefreshReply } from '#proxy/common/contract/reports/login-refreshes.ts';
import type { LiveChange, Rejection, UnitChange } from '#proxy/common/contract/messages.ts';
import type { LargeStats } from './large-contents.ts';
import type { TicketSecret } from '#proxy/common/primitives/crypto/ticket-keys.ts';

export interface UnitTable {
  /** Version of the view that was applied last, `` = none. */
  readonly version: string;
  /** name → hash of every unit the proxy has, live ones included. */
  readonly entries: Readonly<Record<string, string>>;
}

export interface ApplyResult {
  /** The version of the change, or of a newer one that was merged with it. */
  readonly version: string;
  /** All current rejections, including those from earlier changes. */
  readonly rejected: readonly Rejection[];
}

export interface UnitSink {
  /**
   * Resolves once every data thread serves the change. A rejected unit keeps its previous build. An empty change
   * matters too: it confirms that the proxy is in sync with the operator, which makes it ready.
   */
  apply(change: UnitChange): Promise<ApplyResult>;
  live(change: LiveChange): void;
  /** Sets the fleet's session ticket secret. Optional, because not every sink terminates TLS. */
  tickets?(secret: TicketSecret): void;
  /** Set by the source. Called if the verdict on the last version changes, as when a port becomes free. */
  onVerdict: ((result: ApplyResult) => void) | null;
  table(): UnitTable;
  /** For a sidecar that intercepts: the addresses whose units it needs. */
  destinations?(): string[];
  /** Not every sink belongs to a fleet. */
  readonly fleet?: FleetMember;
  /** Looks up the content of one of the sink's large units by digest. */
  largeContent?(digest: string): unknown;
}

/** What a proxy exchanges with its fleet besides units. */
export interface FleetMember {
  /** Set by the source. Lossy: returns false if no operator is connected. */
  report: ((topic: string, payload: unknown) => boolean) | null;
  /**
   * Set by the source. Sends a call about the refresh of a login's session. Returns false unless an operator that knows
   * such calls is connected.
   */
  sendRefreshCall?: (call: RefreshCall) => boolean;
  onRefreshReply?: (reply: RefreshReply) => void;
  /** Called when an operator starts accepting reports. `localAddress` is the proxy's end of that connection, if it has one. */
  connected(localAddress?: string): void;
  /** Receives the merged reports of all proxies. */
  receive(topic: string, state: FleetState): void;
  /** On rejection, the error's message is sent to the operator. */
  answer(question: string, input: unknown, signal: AbortSignal): Promise<unknown>;
}

export interface UnitSource extends AsyncDisposable {
  /** Starts the source and resolves immediately. An unreachable operator is not an error. */
  start(sink: UnitSink): Promise<void>;
}

/** The state of a push stream, for pages and metrics. */
export interface StreamStatus {
  readonly connected: boolean;
  /** True once a change from this operator has been applied and acknowledged. */
  readonly inStep: boolean;
  /** `host:port` of the last operator that answered, `` = none yet. */
  readonly operator: string;
  readonly attempts: number;
  /** Operators that lagged behind this proxy: refused, or accepted after a minute without an alternative. */
  readonly older: { readonly refused: number; readonly accepted: number };
  /** How long a required watch of the last operator has been failing; 0 unless that operator is stale. */
  readonly staleSeconds: number;
  /** Operators have refused the token for so long that retries will not help. */
  readonly isTokenRefused: boolean;
  readonly lastError: string;
  readonly large: LargeStats;
}
