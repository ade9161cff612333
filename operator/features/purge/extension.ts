// Removes cached responses from all proxies. Requests arrive as annotations in a cluster, and on the debug port otherwise.

import type { Extension } from '#operator/extension.ts';

export const purge: Extension = { start: async (context) => (await import('./start.ts')).startPurges(context) };
