// A deterministic host environment for templates in tests.

import type { Host } from '#proxy/toolkit/template/limits.ts';

export const templateHost: Host = { now: () => 0, random: () => 0.5, log() {} };
