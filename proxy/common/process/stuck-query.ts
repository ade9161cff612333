// Asks a worker thread that is stuck which user code it is running. Such a thread reads no messages, but Node's inspector
// can interrupt it and call a function on top of its stack. The session stays inside the process, and opens no port.

import { isMapping } from '../primitives/mapping.ts';
import { resultWithin } from './clock.ts';

export interface StuckPlace {
  /** `file:line` in the user's source. */
  readonly place: string;
  /** The filters that run this code, each as `pipeline/filter`. */
  readonly filters: readonly string[];
  /** The unit names of the pipelines that contain the filters in `filters`. */
  readonly units: readonly string[];
}

const key = 'easegress.stuckPlace';
/** A thread without user code never answers, and neither does a thread that waits in a system call. */
const maxWaitMs = 2000;

/** Called in a worker, with the worker's own thread ID. `answer` returns null if no user code is running. */
export function answerStuckQuery(ownId: number, answer: () => StuckPlace | null): void {
  // The inspector has its own numbers for workers, so all workers get the query.
  Object.assign(globalThis, { [Symbol.for(key)]: (id: number) => (id === ownId ? answer() : undefined) });
}

/** Called in the main thread. Returns null if the stuck worker does not say where it is. */
export async function queryStuckThread(threadId: number): Promise<StuckPlace | null> {
  if (!process.features.inspector) return null;
  const session = new (process.getBuiltinModule('node:inspector').Session)();
  const { promise, resolve } = Promise.withResolvers<StuckPlace | null>();
  const expression = `globalThis[Symbol.for('${key}')]?.(${threadId})`;
  const query = JSON.stringify({ id: 1, method: 'Runtime.evaluate', params: { expression, returnByValue: true } });
  session.on('NodeWorker.attachedToWorker', ({ params: { sessionId } }) =>
    session.post('NodeWorker.sendMessageToWorker', { sessionId, message: query }),
  );
  session.on('NodeWorker.receivedMessageFromWorker', ({ params: { message } }) => {
    const { result } = JSON.parse(message) as { readonly result?: { readonly result?: { readonly value?: unknown } } };
    const value = result?.result?.value;
    // Only answerStuckQuery() defines the function, so a mapping is its result.
    if (value !== undefined) resolve(isMapping(value) ? (value as unknown as StuckPlace) : null);
  });
  session.connect();
  session.post('NodeWorker.enable', { waitForDebuggerOnStart: false });
  return resultWithin(maxWaitMs, promise).finally(() => session.disconnect());
}

/** A thread that a debugger has paused looks like one that is stuck. */
export function isInspectorOpen(): boolean {
  return process.features.inspector && process.getBuiltinModule('node:inspector').url() !== undefined;
}
