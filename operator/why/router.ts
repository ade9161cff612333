// The operator's only use of the proxy's router. It is loaded with the first question, so an idle operator does not hold it.

import type { Explain } from '#operator/commands/explain-request.ts';

export async function loadRouter(): Promise<Explain> {
  // oxlint-disable-next-line no-restricted-imports -- only the router that serves traffic can explain it
  return (await import('#proxy/data-plane/explain.ts')).explain;
}
