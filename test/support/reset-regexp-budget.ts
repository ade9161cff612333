// Vitest runs this file before each test file. Regular expressions are charged to one budget per thread, which the
// gateway renews for each request. A test that matches directly must not inherit the budget that another has used up.

import { beforeEach } from 'vitest';
import { beginEffort } from '#proxy/common/primitives/text/regexp.ts';

// For matches that run while a test file is being loaded.
beginEffort();
beforeEach(() => beginEffort());
