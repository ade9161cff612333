// Lets changed EndpointSlices overtake a compile that runs in slices, so that requests do not go to Pods that are gone.
//
// The endpoints are computed in a small graph of their own, on top of the inputs of the last update. They therefore
// belong to the Services that proxies already have, and contain nothing of the running compile. The main graph gets the
// same changes in a later update, which also compiles everything else that depends on them.

import { applyClaim, changedClaims } from './claims.ts';
import { Graph } from './engine/graph.ts';
import { objects, serviceSlices } from './engine/inputs.ts';
import { changedKey, type CompileChange } from './bugs.ts';
import { knownObject, readObject } from './known-object.ts';
import type { CompilerOptions } from './options.ts';
import { isOutput } from './outputs.ts';
import type { CompiledUnit } from './result.ts';
import { writtenSlices } from './tenancy/addresses.ts';

/** Runs work whose exception can be ignored, because the update that gets the same change finds and reports the bug. */
type Attempt = (work: () => void) => void;

export class Overtaking {
  private readonly main: Graph;
  private readonly options: CompilerOptions;
  private readonly attempt: Attempt;
  /** Has the changes that overtake. Null if there are none. */
  private graph: Graph | null = null;

  constructor(main: Graph, options: CompilerOptions, attempt: Attempt) {
    this.main = main;
    this.options = options;
    this.attempt = attempt;
  }

  /** Returns the endpoints of the Services whose EndpointSlices are among the changes. */
  take(changes: readonly CompileChange[]): CompiledUnit[] {
    const services = new Set<string>();
    for (const change of changes) {
      const key = changedKey(change);
      // The Pods of a mesh cause no unit here, but a new endpoint needs its Pod's identity to be reached by mutual TLS.
      if (this.options.kinds.get(key.slice(0, key.indexOf('/')))?.live !== true) continue;
      this.attempt(() => this.setInputs(change, services));
    }
    const units: CompiledUnit[] = [];
    for (const service of services) {
      for (const { kind, key } of this.main.stepsReading(serviceSlices, service)) {
        if (kind.overtakes !== true) continue;
        this.attempt(() => {
          const output = this.graph?.ask((read) => read.get(kind, key));
          if (isOutput(output)) units.push(...output.units);
        });
      }
    }
    return units;
  }

  /** Must be called when the main graph has settled. Returns the endpoints for the changes that are still waiting. */
  restart(waiting: readonly CompileChange[]): CompiledUnit[] {
    this.graph = null;
    return this.take(waiting);
  }

  /** Adds the Services that the change affects to `services`. */
  private setInputs(change: CompileChange, services: Set<string>): void {
    if (change.type === 'upsert' && change.object.hitBug) return;
    const graph = (this.graph ??= new Graph({ base: this.main }));
    const key = changedKey(change);
    const before = knownObject(graph, key);
    const after = change.type === 'delete' ? null : readObject(change.object, before, this.options);
    if (after === before) return;
    for (const claim of changedClaims(before, after, this.options)) {
      applyClaim(graph, claim);
      if (serviceInputs.has(claim.kind.name)) services.add(claim.key);
    }
    graph.set(objects, key, after);
  }
}

/** The inputs that EndpointSlices fill, and whose key is `namespace/name` of a Service. */
const serviceInputs: ReadonlySet<string> = new Set([serviceSlices.name, writtenSlices.name]);
