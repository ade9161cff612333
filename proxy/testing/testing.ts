// The entry point of `easegress/testing`. Importing it installs the `Request` and `Response` of functions, as a worker
// does before it loads a module.

import { installBodyLengths } from '#proxy/features/functions/worker/body-lengths.ts';
import { installWebClasses } from '#proxy/features/functions/worker/web-classes.ts';

export { callFunction } from './call-function.ts';
export { runFilter, startFilter } from './run-filter.ts';

// A test runner may load this module several times in one process.
if (!('FixedLengthStream' in globalThis)) {
  installBodyLengths();
  installWebClasses();
  // Node's `fetch` cannot read the request that a function gets.
  const nodeFetch = fetch;
  globalThis.fetch = async (input, init) =>
    input instanceof Request ? nodeFetch(new Request(input, init)) : nodeFetch(input, init);
}
