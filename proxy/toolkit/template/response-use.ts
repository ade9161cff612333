// Tracks which parts of a template's output depend on the response of another call. A header that is filled from such a
// response may name the user, so caches must add it to their keys (http/keyed-headers.ts).

/**
 * The data of a template sets `isActive` when a response is read, or a value that came from one. It stays set until the
 * action or block that has read the value ends. Runs are synchronous, so one flag serves them all.
 */
export const responseUse = { isActive: false };
