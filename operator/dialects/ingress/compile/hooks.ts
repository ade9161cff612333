// The hooks through which Ingresses learn about the routes of other dialects on their hosts.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { Reader, Hook } from '#operator/compile/engine/graph.ts';

export const competingRoutes: Hook<{
  /** The route that takes a path from an Ingress. `order` is the Ingress's seniority(). */
  routeBefore(read: Reader, place: { readonly host: string; readonly key: string }, order: string): Origin | null;
  /** Findings about routes that take requests past the restrictions of an Ingress. */
  bypassFindings(read: Reader, ingress: Origin, host: string): Diagnostic[];
}> = { name: 'competing-routes' };
