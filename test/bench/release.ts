// The earlier releases that the benchmark compares the current code with. hack/install/bench-peers.sh builds them.

import { installed } from './peers/peer.ts';

/** The comparison with the latest release finds regressions. */
export const lastRelease = { name: '0.4.0', command: installed('release-58a81b20/easegress.js') };

/** The targets for starting with thousands of Ingresses are shares of what this release needed. */
export const scaleBaseline = { name: '0.3.0', command: installed('release-27023539/easegress.js') };
