// Splits a change into messages within the size limit. Units are held only by reference, so a change that waits for a
// slow proxy uses no memory of its own. Each message is built when the outlet can accept it.

import type { AsOf } from '#proxy/common/contract/as-of.ts';
import { maxMessageBytes, maxUnitBytes, type ToProxy, type WireUnit } from '#proxy/common/contract/messages.ts';
import type { AnyUnit } from '#proxy/common/contract/units/units.ts';

export const maxAsOfBytes = maxMessageBytes - maxUnitBytes - 1024;

export interface SentUnit {
  readonly unit: AnyUnit | WireUnit;
  /** As JSON. */
  readonly bytes: number;
}

export interface Change {
  readonly version: string;
  readonly base: string;
  readonly upserts: readonly SentUnit[];
  readonly removes: readonly string[];
  readonly asOf?: AsOf | null;
}

/** No unit may exceed `maxUnitBytes`. */
export function* changeMessages(change: Change): Generator<ToProxy, void, void> {
  const { version, base, asOf = null } = change;
  const [removes, ...moreRemoves] = runs(change.removes, nameBytes);
  yield { type: 'delta', version, base, removes: removes ?? [] };
  // A further delta for the same version extends the change that the first one opened.
  for (const names of moreRemoves) yield { type: 'delta', version, base, removes: names };
  for (const units of runs(change.upserts, unitBytes)) yield { type: 'units', units: onWire(units) };
  yield { type: 'commit', version, ...(asOf === null ? {} : { asOf }) };
}

/** `seq` gives each message its own number. */
export function* liveMessages(
  upserts: readonly SentUnit[],
  removes: readonly string[],
  seq: () => number,
  asOf: AsOf | null = null,
): Generator<ToProxy, void, void> {
  const dated = asOf === null ? {} : { asOf };
  for (const units of runs(upserts, unitBytes)) {
    yield { type: 'live', seq: seq(), upserts: onWire(units), removes: [], ...dated };
  }
  for (const names of runs(removes, nameBytes))
    yield { type: 'live', seq: seq(), upserts: [], removes: names, ...dated };
}

/** A unit is a wire unit whose content has been checked; only `readonly` keeps the compiler from seeing it. */
function onWire(units: readonly SentUnit[]): WireUnit[] {
  return units.map(({ unit }) => unit as unknown as WireUnit);
}

function unitBytes({ bytes }: SentUnit): number {
  return bytes + 1;
}

function nameBytes(name: string): number {
  return Buffer.byteLength(JSON.stringify(name)) + 1;
}

function* runs<T>(items: readonly T[], bytes: (item: T) => number): Generator<T[], void, void> {
  let run: T[] = [];
  let size = 0;
  for (const item of items) {
    const more = bytes(item);
    if (size + more > maxUnitBytes && run.length > 0) {
      yield run;
      run = [];
      size = 0;
    }
    run.push(item);
    size += more;
  }
  if (run.length > 0) yield run;
}
