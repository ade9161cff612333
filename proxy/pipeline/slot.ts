// A filter or feature keeps its state for a request in a slot, so that RequestContext needs no member for that state:
//
//   const attemptsSlot = requestSlot(0);                  once, at the top level of a module
//   ctx.set(attemptsSlot, ctx.get(attemptsSlot) + 1);     for a request
//
// A request that sets no slot allocates nothing. A request that is routed again starts with the initial values.

export interface Slot<T> {
  readonly index: number;
  readonly isPerBranch: boolean;
  /** The value until the slot is set. All requests share this value, so it must not be changed. */
  readonly initial: T;
}

/** The part of RequestContext that holds the values of slots. */
export interface SlotValues {
  get<T>(slot: Slot<T>): T;
  set<T>(slot: Slot<T>, value: NoInfer<T>): void;
}

let requestSlots = 0;
let branchSlots = 0;

/** The request and all of its parallel branches share one value. */
export function requestSlot<T>(initial: T): Slot<T> {
  return { index: requestSlots++, isPerBranch: false, initial };
}

/** Each parallel branch, and each call of a step, starts with `initial`, and its value ends with it. */
export function branchSlot<T>(initial: T): Slot<T> {
  return { index: branchSlots++, isPerBranch: true, initial };
}
