import type { LoadRouter } from '#operator/admin/explain/request.ts';
import type { Control } from '#operator/control/control.ts';

export interface ConsoleSource {
  readonly control: Control;
  readonly loadRouter: LoadRouter;
  /** The offset that the in-process proxy adds to listener ports. */
  readonly portOffset: number;
  /** Milliseconds since 1970. */
  readonly now: () => number;
}
