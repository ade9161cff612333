// Tracks the units that determine an object's status: those that name it as an origin and, for an HTTPServer or
// Ingress, the listener of its owner units. The listener names only the object that configures the port, but a port
// that cannot be opened fails every object on it. Live units never affect a condition and are left out.
//
// Units are compared by their inputs, the hash of their source specs. Two operator versions agree on the inputs even if
// they compile different bytes. For a listener configured by another object, any inputs will do.

import { type AnyUnit, unitKinds } from '#proxy/common/contract/units/units.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import { keyOf } from '#operator/resources/object.ts';

/** Unit → its inputs, null = any inputs. */
export type WantedUnits = ReadonlyMap<string, string | null>;

const none: WantedUnits = new Map();

interface Entry {
  hash: string;
  /** Keys of the objects that it names. */
  origins: readonly string[];
  /** The objects whose status depends on it. Usually one: a Set for each of 50,000 units would dominate memory. */
  objects: string | Set<string> | null;
  /** For an owner unit, its listener. */
  attached: string | null;
}

/** The units that determine one object's status. */
interface Answering {
  /** The object's key, shared by its units so that they do not each hold a copy. */
  readonly key: string;
  readonly units: Map<string, string | null>;
}

export class UnitIndex {
  private readonly units = new Map<string, Entry>();
  private readonly byObject = new Map<string, Answering>();

  unitsOf(object: string): WantedUnits {
    return this.byObject.get(object)?.units ?? none;
  }

  objectsOf(unit: string): Iterable<string> {
    const objects = this.units.get(unit)?.objects ?? null;
    if (objects === null) return [];
    return typeof objects === 'string' ? [objects] : objects;
  }

  /** Adds to `dirty` the objects whose units changed. */
  take(delta: CompileDelta, dirty: Set<string>): void {
    for (const { unit, inputs } of delta.upserts) if (!unitKinds[unit.kind].live) this.put(unit, inputs, dirty);
    for (const name of delta.removes) this.remove(name, dirty);
  }

  private put(unit: AnyUnit, inputs: string, dirty: Set<string>): void {
    const entry = this.entry(unit.name);
    const former = entry.origins;
    entry.origins = unit.origins.map((origin) => this.answering(keyOf(origin)).key);
    // If an edit of the server that configures a port leaves the listener unchanged, other objects are unaffected.
    if (entry.hash !== unit.hash) for (const object of this.objectsOf(unit.name)) dirty.add(object);
    entry.hash = unit.hash;
    for (const object of entry.origins) this.link(object, unit.name, dirty, inputs);
    for (const object of former) if (!entry.origins.includes(object)) this.unlink(object, unit.name, dirty);
    if (unit.kind !== 'owner') return;
    const before = entry.attached;
    const { listener } = unit.content;
    entry.attached = listener;
    for (const object of entry.origins) if (!this.isOrigin(object, listener)) this.link(object, listener, dirty, null);
    if (before !== null && before !== listener) for (const object of entry.origins) this.unlink(object, before, dirty);
  }

  private remove(name: string, dirty: Set<string>): void {
    const entry = this.units.get(name);
    if (entry === undefined) return;
    const { origins, attached } = entry;
    entry.origins = [];
    entry.attached = null;
    if (attached !== null) for (const object of origins) this.unlink(object, attached, dirty);
    for (const object of this.objectsOf(name)) this.unlink(object, name, dirty);
    this.units.delete(name);
  }

  private entry(name: string): Entry {
    let entry = this.units.get(name);
    if (entry === undefined) {
      // Owners may refer to a listener before the listener itself arrives.
      entry = { hash: '', origins: [], objects: null, attached: null };
      this.units.set(name, entry);
    }
    return entry;
  }

  private answering(object: string): Answering {
    let answering = this.byObject.get(object);
    if (answering === undefined) this.byObject.set(object, (answering = { key: object, units: new Map() }));
    return answering;
  }

  private link(object: string, unit: string, dirty: Set<string>, inputs: string | null): void {
    const { key, units } = this.answering(object);
    const entry = this.entry(unit);
    const { objects } = entry;
    if (objects === null) entry.objects = key;
    else if (typeof objects !== 'string') objects.add(key);
    else if (objects !== key) entry.objects = new Set([objects, key]);
    units.set(unit, inputs);
    dirty.add(key);
  }

  private isOrigin(object: string, unit: string): boolean {
    return this.units.get(unit)?.origins.includes(object) === true;
  }

  /** Removes the link unless the object also depends on the unit in another way. */
  private unlink(object: string, unit: string, dirty: Set<string>): void {
    dirty.add(object);
    if (this.isOrigin(object, unit)) return;
    const units = this.byObject.get(object)?.units;
    // An Ingress has an owner unit for each of its hosts.
    const stillAttached = [...(units?.keys() ?? [])].some((name) => this.units.get(name)?.attached === unit);
    if (stillAttached) return void units?.set(unit, null);
    const entry = this.units.get(unit);
    if (entry?.objects === object) entry.objects = null;
    else if (entry?.objects instanceof Set) entry.objects.delete(object);
    units?.delete(unit);
    if (units?.size === 0) this.byObject.delete(object);
  }
}
