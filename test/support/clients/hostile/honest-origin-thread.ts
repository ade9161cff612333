// The well-behaved backend. It has its own thread, so that the attacker's event loop does not delay its responses.

import { parentPort } from 'node:worker_threads';
import { Leavers, MixedOrigin } from '#test/stress/chaos/mixed-origin.ts';

if (parentPort !== null) {
  const port = parentPort;
  const origin = await MixedOrigin.start(new Leavers());
  port.on('message', () => {
    port.postMessage(origin.hostile);
    origin.hostile = 0;
  });
  port.postMessage(origin.http1Port);
}
