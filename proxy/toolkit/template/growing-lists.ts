// `$all = append $all …` in a loop is the usual way to build a list. Copying the list for each item would take quadratic time,
// so it grows in place while the variable is the only reference to it. Any read of the variable that could keep the list
// ends that, and the next item goes into a copy.

import { copiedItems, itemsOf } from './functions/lists.ts';
import type { Operand, Pipeline } from './tree.ts';

/** These functions keep no reference to a list that they get. */
export const onlyInspects = /^(?:len|empty|not|has|mustHas|first|mustFirst|last|mustLast)$/;

export interface GrowingRun {
  /** By slot: the list that only this variable refers to. */
  growing: (unknown[] | undefined)[] | null;
  /** Current offset in the template, for error messages. */
  at: number;
}

interface Growth {
  /** The variable, as the first argument. */
  readonly list: Extract<Operand, { kind: 'variable' }>;
  readonly name: string;
  readonly added: Operand;
}

/** Null unless the pipeline adds to a variable's list, and assigns the result to that variable. */
export function growthIn({ commands: [command, ...others], variables: [slot] }: Pipeline): Growth | null {
  const [called, list, added, ...more] = command?.operands ?? [];
  if (others.length + more.length > 0 || added === undefined) return null;
  if (called?.kind !== 'function' || !/^(?:append|push|mustAppend|mustPush|concat)$/.test(called.name)) return null;
  return list?.kind === 'variable' && list.slot === slot && list.names.length === 0
    ? { list, name: called.name, added }
    : null;
}

/** Returns the variable's new value. `list` must not end the growth. */
export function growing<Run extends GrowingRun>(
  { list: { slot, at }, name }: Growth,
  list: (run: Run) => unknown,
  added: (run: Run) => unknown,
): (run: Run) => unknown {
  return (run) => {
    const [former, value] = [list(run) ?? null, added(run)];
    run.at = at;
    const own = (run.growing ??= []);
    const known = own[slot];
    const items = known !== undefined && known === former ? known : (own[slot] = [...copiedItems(former)]);
    if (name === 'concat') for (const item of itemsOf(value)) items.push(item);
    else items.push(value);
    return items;
  };
}
