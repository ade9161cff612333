// The responses of the console's API for optional features: the mesh, MQTT, language models, OpenAPI and the firewall.

import type { ProblemGroup } from '#proxy/common/contract/reports/api-problems.ts';
import type { HitGroup } from '#proxy/common/contract/reports/firewall.ts';
import type { Coverage, Listing, ObjectRef, Rate, StateRow, Trouble } from './api-parts.ts';

export interface MeshRow {
  readonly mode: string;
  /** Which calls from sidecars use mutual TLS. */
  readonly encrypted: 'all' | 'some' | 'none';
  /** Names of Pods. */
  readonly withoutSidecar: readonly string[];
  /** `namespace/name` of the service. */
  readonly name: string;
  readonly object: ObjectRef;
  /** Ready instances. Null if nothing may call the service. */
  readonly instances: number | null;
  readonly sidecars: number;
  readonly versions: readonly string[];
  /** Why some sidecars do not have the current configuration. Empty if all have it. */
  readonly fault: string;
}

export interface MeshListing extends Listing<MeshRow> {
  /** An operator replica did not respond, so its sidecars are not counted. */
  readonly isPartial: boolean;
}

/** The calls of the last minute, as the caller counted them. */
export interface CallRow extends Rate {
  /** `namespace/name` of a service, `gateway`, or `outside` for clients without a sidecar. */
  readonly from: string;
  readonly to: string;
  readonly meanMs: number;
  /** Some or all of these calls are not in mutual TLS. */
  readonly isCleartext: boolean;
}

/** Failing calls come first, then the most frequent. */
export interface CallGraph extends Listing<CallRow> {
  /** A proxy or an operator replica did not respond, or left out calls. */
  readonly isPartial: boolean;
}

export interface BrokerHistory {
  /** Oldest first. `received`, `sent` and `dropped` are rates of messages. */
  readonly points: readonly Readonly<
    Record<'time' | 'connections' | 'sessions' | 'received' | 'sent' | 'dropped' | 'queued' | 'retained', number>
  >[];
  readonly coverage: Coverage;
}

export interface BrokerRow {
  readonly id: string;
  readonly object: ObjectRef | null;
  readonly listeners: readonly string[];
  /** False if no proxy reports the broker. */
  readonly isRunning: boolean;
  /** The degraded live states of the broker. */
  readonly states: readonly StateRow[];
  /** The newest point of the broker's history. Null without a history, and for all but the first 20 brokers of a page. */
  readonly latest: BrokerHistory['points'][number] | null;
}

type AiCount = 'calls' | 'failed' | 'input' | 'output' | 'cacheRead' | 'cost' | 'priced' | 'unpriced';

/** Totals since the proxies started. `cost` is in US dollars, and only covers the `priced` calls. */
export interface AiRow extends Readonly<Record<AiCount, number>> {
  readonly labels: Readonly<Partial<Record<'controller' | 'consumer' | 'model' | 'provider', string>>>;
  /** Mean time to the first token; null if no call was streamed. */
  readonly firstTokenMs: number | null;
}

export interface AiListing extends Listing<AiRow> {
  /** The sum of all matching rows; null if there are none. */
  readonly sum: AiRow | null;
  readonly coverage: Coverage;
}

export type ApiProblemRow = ProblemGroup & { readonly filter: string; readonly object: ObjectRef | null };
export type FirewallRow = HitGroup & { readonly object: ObjectRef | null };

export interface FirewallListing extends Listing<FirewallRow> {
  readonly coverage: Coverage;
  /** How many requests the firewalls have inspected and skipped. */
  readonly requests: { readonly inspected: number; readonly skipped: number };
  /** Which firewalls have recently skipped requests, parts of requests or rules, and why. */
  readonly gaps: Listing<Trouble>;
}
