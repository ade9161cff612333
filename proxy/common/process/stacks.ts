// Helpers for logging unexpected errors: they recognise bugs, extract stack frames, and limit how often a stack is
// logged.

import { KeyedThrottle } from '#proxy/common/primitives/throttle.ts';

const maxFrames = 20;
/**
 * The throttle remembers this many source positions. Each bug has one position, so only generated code could exceed the
 * limit.
 */
const maxPlaces = 1_000;

/**
 * Whether the error has a type that only a programming mistake causes. Node also throws these types for bad input, but
 * its errors have a `code`.
 */
export function isBug(error: unknown): error is Error {
  return [TypeError, ReferenceError, RangeError].some((type) => error instanceof type) && !('code' in Object(error));
}

/**
 * Returns the frames of the error's stack. The message is skipped, because it may contain client input that imitates a
 * frame.
 */
export function framesOf(thrown: unknown): string[] {
  if (!(thrown instanceof Error) || typeof thrown.stack !== 'string') return [];
  const { stack, message } = thrown;
  const end = stack.includes(message) ? stack.indexOf(message) + message.length : 0;
  return [...stack.slice(end).matchAll(/^ {4}at (.+)$/gm)].slice(0, maxFrames).map(([, frame = '']) => frame);
}

/**
 * Lets each source position log its stack once a minute, because a bug on the request path repeats with every request.
 */
export class StackThrottle {
  private readonly places = new KeyedThrottle(maxPlaces);
  private readonly now: () => number;

  constructor(now: () => number = () => performance.now()) {
    this.now = now;
  }

  admits(frames: readonly string[]): boolean {
    // Several bugs can end in the same built-in function, so the place is the first frame in a file of the program.
    const place = frames.find((frame) => frame.includes('/') && !frame.includes('node:')) ?? '';
    return this.places.allows(place, this.now());
  }
}
