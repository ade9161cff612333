// The latest release, which rows measure in turn with this tree to find regressions.

import { installed } from './peers/peer.ts';

export const lastRelease = { name: '0.3.0', command: installed('release-27023539/easegress.js') };
