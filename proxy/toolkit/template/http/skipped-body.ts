// Wraps a response body that a condition in a template may skip. Normally the body then streams to the client. If a filter
// drops the response instead, the wrapper still reads the body to its end, which lets the server finish its work and keeps
// the connection.

import { systemClock } from '#proxy/common/process/clock.ts';
import { maxWholeBody } from '#proxy/pipeline/bodies/whole-body.ts';
import { BodyRelay } from '#proxy/protocols/exchange/body-relay.ts';
import type { ProxyError } from '#proxy/protocols/exchange/error.ts';

/** No client waits for a dropped body, so reading it stops after this time, or after `maxWholeBody` bytes. */
const maxDrainMs = 60_000;

export class SkippedBody extends BodyRelay {
  private isDraining = false;

  /** Without a cause, a filter has dropped the body. With a cause, the request has failed or its client has left. */
  override cancel(cause: ProxyError | null): void {
    if (this.isDraining) return;
    if (cause !== null || this.sink !== null) return super.cancel(cause);
    this.isDraining = true;
    let size = 0;
    const stopTimer = systemClock.timer(maxDrainMs, () => giveUp());
    const giveUp = (): void => {
      stopTimer();
      super.cancel(null);
    };
    this.start({
      chunk({ length }) {
        size += length;
        if (size > maxWholeBody) giveUp();
      },
      end: stopTimer,
      error: stopTimer,
    });
  }
}
