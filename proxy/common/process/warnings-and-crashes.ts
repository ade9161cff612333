// Sends Node's warnings and fatal uncaught errors to the logger. Node would print them in its own format, which a
// collector of JSON logs cannot parse, and with places in the bundle instead of the source.

import { containRejections } from './contain.ts';
import type { Log } from './log.ts';
import { framesOf } from './stacks.ts';

export function logWarningsAndCrashes(log: Log, end: () => void): Disposable {
  const printers = process.listeners('warning');
  const warned = (warning: Error): void => log.warn({ err: warning }, 'warning from Node.js');
  const failed = (error: unknown): void => {
    log.error({ err: error, stack: framesOf(error) }, 'exiting because of an internal error');
    end();
  };
  process.removeAllListeners('warning');
  process.on('warning', warned);
  process.on('uncaughtException', failed);
  containRejections();
  return {
    [Symbol.dispose]() {
      process.off('uncaughtException', failed);
      process.off('warning', warned);
      for (const printer of printers) process.on('warning', printer);
    },
  };
}
