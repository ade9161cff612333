import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';

export interface PlacedFinding extends Diagnostic {
  /** `web.yaml:12`, or `` for an object from a cluster. */
  readonly location: string;
}
