// The log of a module in one data thread. It is rate-limited, and joins partial writes into lines.

import type { FilterScope } from '#proxy/pipeline/filter.ts';

type Scope = Pick<FilterScope, 'count' | 'log' | 'now'>;

const levels = ['debug', 'info', 'warn', 'error'] as const;
const linesPerSecond = 100;
const maxCharacters = 4096;

export class ModuleLog {
  private readonly scope: Scope;
  private second = 0;
  private lines = 0;
  private pending = '';
  private pendingLevel = 0;

  constructor(scope: Scope) {
    this.scope = scope;
  }

  line(level: number, text: string): void {
    const second = Math.floor(this.scope.now() / 1000);
    if (second !== this.second) this.lines = 0;
    this.second = second;
    if (++this.lines > linesPerSecond) this.scope.count('logs_dropped');
    else this.scope.log(levels[level] ?? 'info', text.slice(0, maxCharacters));
  }

  /** Standard output or standard error. */
  print(text: string, isError: boolean): void {
    const level = levels.indexOf(isError ? 'warn' : 'info');
    if (level !== this.pendingLevel) this.flush();
    this.pendingLevel = level;
    this.pending += text;
    if (text.endsWith('\n') || this.pending.length >= maxCharacters) this.flush();
  }

  flush(): void {
    if (this.pending === '') return;
    const text = this.pending.trimEnd();
    this.pending = '';
    if (text !== '') this.line(this.pendingLevel, text);
  }
}
