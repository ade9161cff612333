// The options of a compiler, and what an extension adds to it. Both are constant for its lifetime.

import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import type { ReadOptions } from '#operator/resources/kind.ts';
import type { ParseResult } from '#operator/resources/validation/parse-object.ts';
import type { TypedObject } from '#operator/resources/typed-object.ts';
import type { Source, Output } from './engine/emit.ts';
import type { BugHandler } from './bugs.ts';
import type { FleetSettings } from './listeners/fleet.ts';
import { type Provided, type InputKind, Graph, type CellKind } from './engine/graph.ts';
import { Group } from './engine/group.ts';
import type { OwnPaths } from '#proxy/common/contract/units/own-paths.ts';
import type { Tenancy } from './tenancy/options.ts';
import type { RecordShard } from './tenancy/record.ts';

/** Where settings of ports come from: the fleet or, for files, the first HTTPServer by namespace/name. */
type PortMode = { readonly portMode: 'files' } | { readonly portMode: 'fleet'; readonly fleet: FleetSettings };

export type CompilerOptions = ReadOptions &
  PortMode & {
    readonly hooks: readonly CompileHooks[];
    /** `namespace/name` of the Secret with the certificate for hosts that have none. */
    readonly defaultCertificate?: string;
    /** Absent = `trusted`. */
    readonly tenancy?: Tenancy;
    /** For commands: the shards of a cluster's record of hosts. New hosts count as if the leader had recorded them. */
    readonly hostRecord?: readonly (RecordShard | null)[];
    /** In a cluster: the namespace whose ConfigMaps may contain modules of filters. Absent = none. */
    readonly customFiltersFrom?: string;
    /** The operator's namespace, which is trusted with `tenancy: strict`. Absent = none. */
    readonly operatorNamespace?: string;
    /** For an operator that serves a folder. */
    readonly ownPaths?: OwnPaths;
    /** Absent = `cluster.local`. */
    readonly clusterDomain?: string;
    /** Called for each step that runs, with `<kind of step> <key>`. Tests measure the cost of changes by it. */
    readonly trace?: (step: string) => void;
    /**
     * If set, compile catches its exceptions and reports them here (bugs.ts). Otherwise it throws, as commands and
     * tests expect.
     */
    readonly onBug?: BugHandler;
    /** Called when a step looks for an object, a claim or a setting that is not there. */
    readonly onMiss?: (input: string, key: string) => void;
  };

/** All of these must be pure, like the rest of compile. */
export interface CompileHooks {
  /** By kind: the cell that compiles an object. Its key is the object key. */
  readonly outputs?: Readonly<Record<string, CellKind<Output>>>;
  /** Puts an object into groups, so that cells find it without a search. Called for the valid objects of all kinds. */
  readonly claims?: (object: TypedObject, context: ClaimContext) => void;
  /** The same for an object whose errors make all of it unusable, so that what it protects can stay closed. */
  readonly claimsOfInvalid?: (context: ClaimContext) => void;
  /** By kind: takes internal objects that are not parsed. Their changes are live. `spec` is null after a deletion. */
  readonly inputs?: Readonly<Record<string, (graph: Pick<Graph, 'set'>, key: string, spec: Mapping | null) => void>>;
  /** Sets inputs from the options, and adds outputs that belong to no object. */
  readonly start?: (graph: Pick<Graph, 'set' | 'want'>, options: CompilerOptions) => void;
  /** Refuses objects that are valid but not allowed on this gateway. */
  readonly restrict?: (parsed: ParseResult, options: CompilerOptions) => ParseResult;
  /** Fills the hooks of the core (hooks.ts) and of dialects. */
  readonly provides?: readonly Provided[];
}

export interface ClaimContext {
  readonly add: AddClaim;
  readonly source: Source;
  /** The spec as it was written. */
  readonly spec: Mapping;
  readonly tenancy: Tenancy;
  readonly options: CompilerOptions;
}

/** `key` selects the group and `member` sorts within it. The cell `output` exists for as long as the group has members. */
export type AddClaim = <T extends object | string>(
  kind: InputKind<Group<T> | null>,
  claim: { readonly key: string; readonly member: string; readonly value: T; readonly output?: CellKind<Output> },
) => void;
