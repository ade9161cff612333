// Compiles objects to units; this file is the overview. It is a pure function: no clock, randomness or I/O. The state in
// graph.ts only avoids repeated work: after any sequence of updates, the result equals, byte for byte, that of a single
// update with the remaining objects (property tests in compile.property.slow.test.ts).
//
//   object ─▶ parse ─┬─▶ claims on ports and hosts ─▶ listeners.ts, hosts.ts ─┐
//                    ├─▶ filters, pools, flow ─▶ pipelines.ts, upstreams.ts ──┼─▶ routes.ts ─▶ units, findings
//                    └─▶ Services, slices ─▶ endpoints.ts (live)              ┘

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { fileKind } from '#operator/resources/named-file.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { backendPolicyCell } from './backend-policies/findings.ts';
import { applyClaim, changedClaims } from './claims.ts';
import { type Output, sameOutput } from './engine/emit.ts';
import { isMetadataEdit, knownObject, readObject, settledObject } from './known-object.ts';
import { moduleNamespace } from './pipelines/filter-code.ts';
import { fleetListenerCell } from './listeners/fleet-listeners.ts';
import { fleetInput } from './listeners/fleet.ts';
import { type CellKind, Graph, provide, levels, StepError } from './engine/graph.ts';
import { metadataEdits, namedFiles, objects, watchedNamespaces, defaultSecret, knownKinds } from './engine/inputs.ts';
import type { CompilerOptions } from './options.ts';
import { targetingCell } from './pipelines/global-filters.ts';
import { pipelineCell } from './pipelines/pipelines.ts';
import type { CompiledUnit, CompileDelta } from './result.ts';
import { serverCell } from './routes/routes.ts';
import { ownPathsInput, secretPathInputs } from './pipelines/own-paths.ts';
import { clusterDomainInput } from './upstreams/cluster-names.ts';
import { areaClaims } from './tenancy/areas.ts';
import { holderCell } from './tenancy/holders.ts';
import { lostHostsOf } from './tenancy/hosts.ts';
import { operatorNamespace, tenancyInput } from './tenancy/options.ts';
import { awaitsRecord, hostRecordKind, recordInputs, type RecordShard } from './tenancy/record.ts';
import { FileReaders } from './engine/file-readers.ts';
import { changedKey, type CompileChange, bugHandlers, HeldChanges } from './bugs.ts';
import type { WaitingEdits } from './emptied-endpoints.ts';
import { createOutputs } from './outputs.ts';
import { Overtaking } from './overtaking.ts';

export type { CompileChange };

/** From prepare() until update(), everything that a caller can read still has the state of the previous update. */
export interface Compiler {
  /** `waiting`: live changes for a later update. Their endpoints go ahead, as with overtake(). */
  update(changes: readonly CompileChange[], waiting?: readonly CompileChange[], edits?: WaitingEdits): CompileDelta;
  /** Reads changes ahead of the next update, which must get them again and returns their results. */
  prepare(changes: readonly CompileChange[]): void;
  /** Runs up to `steps` steps of the next update. Returns false if none are left. */
  advance(steps: number): boolean;
  /** Returns the endpoints units that change if these live changes go ahead of the running compile. */
  overtake(changes: readonly CompileChange[], edits: WaitingEdits): CompileDelta;
  /** Findings about hosts that a new object would not get, because other namespaces hold them. */
  lostHosts(object: RawObject): readonly Diagnostic[];
  /** The findings that an object would have if it were stored now. Null if that takes more than `maxSteps` steps. */
  preview(object: RawObject, maxSteps: number): readonly Diagnostic[] | null;
  /** Whether changes of the kind only affect live units, and so need not wait for others. */
  isLive(kind: string): boolean;
  /** By name. */
  units(): ReadonlyMap<string, CompiledUnit>;
  /** Returns the version that a unit had before the last update. */
  formerUnit(name: string): CompiledUnit | undefined;
  /**
   * Returns an object without its unused annotations. The same reference is returned until a relevant field changes.
   */
  object(key: string): RawObject | undefined;
  /** By object key; objects without findings are absent. */
  diagnostics(): ReadonlyMap<string, readonly Diagnostic[]>;
}

/** Compiles all objects at once, for commands and tests. Returns the delta from an empty state. */
export function compile(all: readonly RawObject[], options: CompilerOptions): CompileDelta {
  return createCompiler(options).update(all.map((object) => ({ type: 'upsert', object })));
}

export function createCompiler(options: CompilerOptions): Compiler {
  const { kinds, hooks, onBug } = options;
  const provided = [provide(knownKinds, kinds), ...hooks.flatMap(({ provides = [] }) => provides)];
  if (onBug !== undefined) provided.push(provide(bugHandlers, onBug));
  const graph = new Graph({ ...options, provided });
  const outputs = createOutputs();
  const cells = new Map(
    [coreOutputs, ...hooks.map((each) => each.outputs ?? {})].flatMap((all) => Object.entries(all)),
  );
  const inputs = new Map(hooks.flatMap((each) => Object.entries(each.inputs ?? {})));
  for (const each of hooks) each.start?.(graph, options);
  if (options.namespaces !== undefined) graph.set(watchedNamespaces, '', options.namespaces);
  if (options.defaultCertificate !== undefined) graph.set(defaultSecret, '', options.defaultCertificate);
  if (options.tenancy !== undefined) graph.set(tenancyInput, '', options.tenancy);
  if (options.ownPaths !== undefined) graph.set(ownPathsInput, '', options.ownPaths);
  if (options.clusterDomain !== undefined) graph.set(clusterDomainInput, '', options.clusterDomain);
  if (options.operatorNamespace !== undefined) graph.set(operatorNamespace, '', options.operatorNamespace);
  const setShard = recordInputs(graph);
  if (options.hostRecord !== undefined) graph.set(awaitsRecord, '', false);
  options.hostRecord?.forEach((shard, index) => setShard(index, shard));
  if (options.portMode === 'fleet') {
    graph.set(fleetInput, '', options.fleet);
    graph.set(moduleNamespace, '', options.customFiltersFrom ?? '');
    for (const { port } of options.fleet.ports) graph.want(fleetListenerCell, String(port), true);
  }

  const fileReaders = new FileReaders(kinds);
  const setSecretPath = secretPathInputs(graph);
  /** The last change of each input that is not parsed, so that a later change can be undone. */
  const unparsed = new Map<string, CompileChange>();
  const setInputs = (change: CompileChange, key: string): void => {
    const kind = kindIn(key);
    const spec = change.type === 'delete' ? null : change.object.spec;
    if (kind === fileKind || kind === hostRecordKind || inputs.has(kind)) {
      if (spec === null) unparsed.delete(key);
      else unparsed.set(key, change);
    }
    if (kind === fileKind) {
      graph.set(namedFiles, key, spec);
      setSecretPath(key, spec);
      const object = fileReaders.setFile(key, spec);
      return object === undefined ? undefined : take({ type: 'upsert', object });
    }
    // Type-safe because only the keeper of the record makes this kind.
    if (kind === hostRecordKind) return setShard(Number(key.split('/')[2]), spec as RecordShard | null);
    const setInput = inputs.get(kind);
    if (setInput !== undefined) return setInput(graph, key, spec);
    const before = knownObject(graph, key);
    fileReaders.forget(key);
    const after = change.type === 'delete' ? null : readObject(fileReaders.withFiles(change.object), before, options);
    if (after === before) return;
    for (const claim of changedClaims(before, after, options)) {
      const isClaimed = applyClaim(graph, claim);
      if (claim.output !== null) graph.want(claim.output, claim.key, isClaimed);
      if (claim.kind.name === areaClaims.name) graph.want(holderCell, claim.key, isClaimed);
    }
    if (before !== null && after !== null && !isLive(kind) && isMetadataEdit(before, after)) {
      graph.setQuietly(objects, key, after);
      return graph.set(metadataEdits, key, null);
    }
    graph.set(objects, key, after);
    const cell = cells.get(kind);
    // Objects without outputs or findings, such as most Services, get no cell: there may be ten thousand of them.
    const wanted = after !== null && (cell !== undefined || after.diagnostics.length > 0);
    graph.want(cell ?? findingsCell, key, wanted);
  };
  const take = (change: CompileChange): void => {
    const key = changedKey(change);
    try {
      if (change.type === 'upsert' && change.object.hitBug) throw new Error('the source could not read the object');
      setInputs(change, key);
    } catch (error) {
      throw error instanceof StepError ? error : new StepError(`read ${key}`, error);
    }
  };
  const current = (key: string): CompileChange => {
    const object = knownObject(graph, key)?.raw;
    return object === undefined ? (unparsed.get(key) ?? { type: 'delete', key }) : { type: 'upsert', object };
  };
  const isLive = (kind: string): boolean =>
    kind === hostRecordKind || inputs.has(kind) || kinds.get(kind)?.live === true;
  /** Null without `onBug`, so that exceptions reach the caller. */
  const held =
    onBug === undefined ? null : new HeldChanges({ take, current, run: () => graph.advance(Infinity) }, kinds, onBug);
  /** The next update repeats the work that has thrown, and then finds the object that triggers the bug. */
  const ahead = (work: () => boolean | void): boolean => {
    try {
      return work() === true;
    } catch (error) {
      if (held === null) throw error;
      return false;
    }
  };
  const overtaking = new Overtaking(graph, options, ahead);

  return {
    prepare(changes) {
      for (const change of changes) ahead(() => (held === null ? take(change) : held.prepare(change)));
    },
    advance: (steps) => ahead(() => graph.advance(steps)),
    overtake: (changes, edits) => outputs.overtake(overtaking.take(changes), edits),
    update(changes, waiting = [], edits = () => []) {
      if (held === null) for (const change of changes) take(change);
      // Live changes are frequent and must stay cheap, so they do not retry the changes that are held back.
      const retry = changes.some((change) => !isLive(kindIn(changedKey(change))));
      held?.apply(changes, retry);
      const changed = graph.settle();
      const delta = outputs.take(changed, overtaking.restart(waiting), edits);
      return held?.report(delta, outputs.diagnostics) ?? delta;
    },
    lostHosts(object) {
      const parsed = readObject(object, null, options);
      // During a compile, some cells have the new inputs and others the previous ones.
      const whole = graph.isSettled ? graph : new Graph({ base: graph });
      return whole.ask((reader) => lostHostsOf(reader, parsed)).filter(({ code }) => code !== 'HostPending');
    },
    preview: (object, maxSteps) => preview(object, { graph, cells, options }, maxSteps),
    isLive,
    units: () => outputs.units,
    formerUnit: (name) => outputs.formerUnit(name),
    object: (key) => settledObject(graph, key)?.raw,
    diagnostics: () => held?.findings(outputs.diagnostics) ?? outputs.diagnostics,
  };
}

function kindIn(key: string): string {
  return key.slice(0, key.indexOf('/'));
}

interface CompilerState {
  readonly graph: Graph;
  /** By kind. */
  readonly cells: ReadonlyMap<string, CellKind<Output>>;
  readonly options: CompilerOptions;
}

/** Runs in a graph of its own on top of the inputs of the last update, so it leaves no trace there. */
function preview(object: RawObject, state: CompilerState, maxSteps: number): readonly Diagnostic[] | null {
  let steps = 0;
  const trace = (): void => {
    if (++steps > maxSteps) throw new RangeError('too many steps');
  };
  const graph = new Graph({ base: state.graph, trace });
  const key = keyOf(object);
  const after = readObject(object, null, state.options);
  for (const claim of changedClaims(knownObject(graph, key), after, state.options)) applyClaim(graph, claim);
  graph.set(objects, key, after);
  try {
    return graph.ask((reader) => reader.get(state.cells.get(object.kind) ?? findingsCell, key).diagnostics);
  } catch (error) {
    if (steps > maxSteps) return null;
    throw error;
  }
}

/** Objects of kinds without a cell only have findings. */
const coreOutputs = {
  HTTPServer: serverCell,
  Pipeline: pipelineCell,
  GlobalFilter: targetingCell,
  BackendPolicy: backendPolicyCell,
};

const findingsCell: CellKind<Output> = {
  name: 'findings',
  level: levels.lookups,
  same: sameOutput,
  compute: (key, reader) => ({ units: [], diagnostics: reader.get(objects, key)?.diagnostics ?? [] }),
};
