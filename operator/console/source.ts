// What the views of the console read.

import type { CompilerOptions } from '#operator/compile/compile.ts';
import type { Control } from '#operator/startup/control.ts';
import type { Catalogue } from './catalogue.ts';
import type { Rights } from './viewer.ts';

export interface ConsoleSource {
  readonly control: Control;
  readonly compiling: CompilerOptions;
  /** What the proxy in the same process adds to the ports of listeners. */
  readonly portOffset: number;
  /** Milliseconds since 1970. */
  readonly now: () => number;
}

/** The input of one view for one viewer. */
export interface ViewContext extends ConsoleSource {
  readonly catalogue: Catalogue;
  readonly rights: Rights;
  readonly mode: 'files' | 'cluster';
}
