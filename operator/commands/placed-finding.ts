// A finding with the place in a file where its field is written.

import type { Diagnostic } from '#proxy/contract/diagnostics.ts';

export interface PlacedFinding extends Diagnostic {
  /** `web.yaml:12`, or `` for an object of a cluster. */
  readonly location: string;
}
