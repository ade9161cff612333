// Snippets.

import { type Feature, unsupported } from '../feature.ts';

const missing = unsupported('use an HTTPServer with a Pipeline', { protects: true });

export const snippets: Feature = {
  title: 'Snippets',
  keys: {
    'configuration-snippet': missing,
    'server-snippet': missing,
    'stream-snippet': missing,
    'auth-snippet': missing,
  },
};
