// The status of one object, as the status table computes it and the writers store it.

import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { ObjectKey } from '#operator/resources/object.ts';
import type { Condition } from './conditions.ts';

/** An extension can declare a further field for its writer. */
export interface Described {
  readonly conditions: readonly Condition[];
  /** The rest of `status`, for kinds that have more than conditions. Null = not known yet, so nothing is written. */
  readonly fields?: Readonly<Record<string, unknown>> | null;
}

export interface ObjectStatus extends Described {
  readonly object: ObjectKey;
  readonly diagnostics: readonly Diagnostic[];
}
