// Tracks which parts of a template's output depend on the response of another call. A header that is filled from such a
// response may name the user, so caches must add it to their keys (http/keyed-headers.ts).

/** Runs of templates are synchronous, so one state serves them all. */
export const responseUse: {
  /**
   * The data of a template sets this flag when a response is read, or a value that came from one. The flag stays set until
   * the action or block that has read the value ends.
   */
  isActive: boolean;
  /** The run has changed a map because of a response. Any later value may share that map, so `isActive` stays set. */
  hasChangedMap: boolean;
  /** The request's `data`, once the run has read it. */
  data: object | null;
} = { isActive: false, hasChangedMap: false, data: null };

/** The `data` of those requests in which something that depends on a response has been stored. */
export const dataFromResponses = new WeakSet<object>();

/** Call after a function such as `set` has changed a map in place. */
export function noteChangedMap(): void {
  if (!responseUse.isActive) return;
  responseUse.hasChangedMap = true;
  // The map may be a part of `data`, which later templates read.
  if (responseUse.data !== null) dataFromResponses.add(responseUse.data);
}

export function resetResponseUse(): void {
  responseUse.isActive = responseUse.hasChangedMap = false;
  responseUse.data = null;
}
