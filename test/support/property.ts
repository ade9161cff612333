// fast-check for property tests, with one fixed seed, so that a failure reproduces on any machine. `PROPERTY_SEED=n npm
// test` tries another seed. A failure found that way becomes a test case of its own.

import * as fc from 'fast-check';

fc.configureGlobal({ seed: Number(process.env['PROPERTY_SEED'] ?? 20_261_124) });

export { fc };
