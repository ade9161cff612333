// What compile returns to publish and status. compile is a pure function of all objects, but takes and returns only changes,
// so that a change does not get more expensive with the number of objects. After any sequence of updates, `units` and
// `diagnostics` equal the result of a single update with all objects (property test).

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { maxLargeUnitBytes, maxUnitBytes } from '#proxy/common/contract/messages.ts';
import { unitKinds, type AnyUnit, type Origin } from '#proxy/common/contract/units/units.ts';
import type { UnreadPolicies } from '#proxy/common/contract/units/unread.ts';

/** A unit and the hash of its source objects' specs, independent of the build. */
export interface CompiledUnit {
  readonly unit: AnyUnit;
  readonly inputs: string;
  /** Size of the unit as JSON. */
  readonly bytes: number;
  /** Only set for an upstream to which BackendPolicies apply. This field is not sent to proxies. */
  readonly settings?: {
    readonly policies: readonly Origin[];
    /** The effective settings, from the policies and from the pool itself. */
    readonly fields: readonly ConfiguredField[];
  };
  /** Only set for a pipeline with generated filters. This field is not sent to proxies, and is no part of the hash. */
  readonly filterOrigins?: FilterOrigins | undefined;
}

/** What each generated filter comes from, by the filter's name. */
export type FilterOrigins = Readonly<Record<string, FilterOrigin>>;

export interface FilterOrigin {
  /** Empty if the filter only has rules that all such objects get. */
  readonly fields: readonly WrittenField[];
  /** For a Rewriter: what each step comes from. */
  readonly steps?: readonly (readonly WrittenField[])[];
}

/** An annotation without its prefix, or the path of a field. */
export interface WrittenField {
  readonly name: string;
  /** Where it is written, if not in the first object that the unit comes from. */
  readonly of?: string;
}

/** One field that an object configures. An empty mapping, as in `compression: {}`, is a value too. */
export interface ConfiguredField {
  readonly path: readonly string[];
  readonly value: unknown;
  readonly from: Origin;
}

export interface CompileDelta {
  /** Units that are new or whose hash or inputs changed. */
  readonly upserts: readonly CompiledUnit[];
  readonly removes: readonly string[];
  /** Current findings by object key, for objects whose findings have changed. Empty if there are none left. */
  readonly diagnostics: ReadonlyMap<string, readonly Diagnostic[]>;
  /** Objects that have become idle (emit.ts), or are no longer so. Absent if none changed. */
  readonly idle?: ReadonlyMap<string, boolean>;
  /** Facts (emit.ts) that changed, by object key; null = the object has none any more. Absent if none changed. */
  readonly facts?: ReadonlyMap<string, object | null>;
  /** With `tenancy: strict`, the claims that changed, by area; null = it has no valid one. Absent if none changed. */
  readonly hostClaims?: ReadonlyMap<string, HostClaim | null>;
  /** The references that changed, by the keys of referrer and target; null = it is gone. Absent if none changed. */
  readonly references?: ReadonlyMap<string, ContentReference | null>;
  /** Null = all kinds of policies are listed. Absent if unchanged. */
  readonly unreadPolicies?: UnreadPolicies | null;
}

/** A reference to a Secret or ConfigMap of a cluster, whose content goes into units (unread.ts). */
export interface ContentReference {
  /** The object key. */
  readonly referrer: string;
  /** Hash of the referrer's spec. */
  readonly inputs: string;
  /** The object key, the title and the resourceVersion of the Secret or ConfigMap. */
  readonly target: string;
  readonly title: string;
  readonly version: string;
  readonly isUnread: boolean;
  /** The units have the former content, because the newest version has not been read yet. */
  readonly isOutdated: boolean;
}

/** The claim that holds a host, or will once it is recorded. */
export interface HostClaim {
  readonly object: Origin;
  /** Sorts by age. */
  readonly seniority: string;
}

/** Whether the unit has an endpoint that gets requests. Pods that are not ready are listed, but get none. */
export function hasEndpoints(unit: AnyUnit): boolean {
  return unit.kind === 'endpoints' && unit.content.addresses.some(({ ready, terminating }) => ready || terminating);
}

/** The listener through which an owner unit is reached. Null for all other kinds. */
export function listenerOf(unit: AnyUnit | undefined): string | null {
  return unit?.kind === 'owner' ? unit.content.listener : null;
}

/** The finding for a unit that is too large to send, or null. Live units must fit into one message. */
export function unsendable({ unit, bytes }: CompiledUnit): Diagnostic | null {
  const maxBytes = unitKinds[unit.kind].live ? maxUnitBytes : maxLargeUnitBytes;
  if (bytes <= maxBytes) return null;
  const message = `the compiled ${unit.kind} has ${bytes} bytes; at most ${maxBytes} can be sent to a proxy`;
  return diagnostic('BuildFailed', unit.origins[0] ?? { kind: '', namespace: '', name: '' }, '', message);
}
