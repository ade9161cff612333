// Messages between an operator and the runner that it has started as its child, over their IPC channel.

import type { ToOperator, ToProxy } from './messages.ts';

export type FromRunner =
  | ToOperator
  /** Opens a session and ends the previous one. Proxies reach the runner at `host` and `port`. */
  | { readonly type: 'connect'; readonly session: number; readonly host: string; readonly port: number }
  | {
      readonly type: 'log';
      readonly level: 'error' | 'warn' | 'info' | 'debug';
      readonly fields: Readonly<Record<string, unknown>>;
      readonly message: string;
    };

export interface ToRunner {
  /** Messages of an earlier session are ignored. */
  readonly session: number;
  readonly message: ToProxy;
}
