// Limits.

import { type Feature, unsupported } from '../feature.ts';

const missing = unsupported('use an HTTPServer with a Pipeline', { protects: true });

export const limits: Feature = {
  title: 'Limits',
  keys: {
    'limit-rps': missing,
    'limit-rpm': missing,
    'limit-burst-multiplier': missing,
    'limit-connections': missing,
    'limit-rate': missing,
    'limit-rate-after': missing,
    'limit-allowlist': missing,
    'limit-whitelist': missing,
  },
};
