// `top` in a terminal: refreshes the page and handles key presses. If a refresh fails, the last page stays, marked as
// stale.

import { sortNames, viewNames, type TopPage, type TopQuery } from '#operator/admin/traffic/page.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { startTimer } from '#proxy/common/process/timers.ts';
import { frameOf, type FrameState } from './frame.ts';
import type { Line } from './report.ts';

export interface Screen {
  /** Takes over the terminal until disposal. Keys use Node's names, and a request to quit arrives as `q`. */
  open(listener: { readonly key: (name: string) => void; readonly resized: () => void }): Disposable;
  size(): readonly [width: number, height: number];
  draw(lines: readonly Line[]): void;
}

export interface InteractiveDeps {
  readonly screen: Screen;
  readonly source: { read(query: TopQuery): Promise<TopPage> };
  readonly query: TopQuery;
  readonly page: TopPage;
  readonly intervalMs: number;
  readonly now: () => number;
}

/** Resolves when the user quits. */
export async function runInteractive(deps: InteractiveDeps): Promise<void> {
  using session = new InteractiveTop(deps);
  using _screen = deps.screen.open({ key: (name) => session.press(name), resized: () => session.draw() });
  session.start();
  await session.quit.promise;
}

class InteractiveTop implements Disposable {
  readonly quit = Promise.withResolvers<void>();
  private readonly deps: InteractiveDeps;
  private state: FrameState;
  /** The query for the next refresh. */
  private wanted: TopQuery;
  private timer: NodeJS.Timeout | undefined;
  private isReading = false;
  private isOver = false;

  constructor(deps: InteractiveDeps) {
    const { page, query, now } = deps;
    this.deps = deps;
    this.wanted = query;
    this.state = { page, query, time: now(), error: '', selected: '', isPaused: false, isExpanded: false };
  }

  start(): void {
    this.draw();
    this.schedule();
  }

  draw(change: Partial<FrameState> = {}): void {
    const { screen } = this.deps;
    this.state = { ...this.state, ...change };
    if (!this.isOver) screen.draw(frameOf(this.state, ...screen.size()));
  }

  press(key: string): void {
    const { page, selected, isPaused, isExpanded } = this.state;
    const at = page.rows.findIndex(({ id }) => id === selected);
    const step = new Map([
      ['down', 1],
      ['j', 1],
      ['up', -1],
      ['k', -1],
    ]).get(key);
    if (key === 'q') return this.quit.resolve();
    if (key === 'p') return this.draw({ isExpanded: !isExpanded });
    if (key === 'space') {
      this.draw({ isPaused: !isPaused });
      return void this.refresh();
    }
    if (step !== undefined)
      return this.draw({ selected: page.rows[Math.min(at + step, page.rows.length - 1)]?.id ?? '' });
    const change = this.queryChange(key, page.rows[at]?.object ?? null);
    if (change === null) return;
    this.wanted = { ...this.wanted, ...change };
    this.draw({ isPaused: false, isExpanded: false, selected: '' });
    void this.refresh();
  }

  [Symbol.dispose](): void {
    this.isOver = true;
    clearTimeout(this.timer);
  }

  /** Null if the key changes nothing. */
  private queryChange(key: string, object: Partial<TopQuery> | null): Partial<TopQuery> | null {
    if (key === 'return' || key === 'enter') return object;
    if (key === 'escape' || key === 'backspace') return { kind: '', name: '', namespace: this.deps.query.namespace };
    const sort = sortNames.find((name) => name[0] === key);
    if (sort !== undefined) return { sort };
    const step = new Map([
      ['right', 1],
      ['tab', 1],
      ['left', -1],
    ]).get(key);
    const index =
      step === undefined
        ? Number(key) - 1
        : (viewNames.indexOf(this.wanted.view) + step + viewNames.length) % viewNames.length;
    const view = viewNames[index];
    return view === undefined ? null : { view };
  }

  private async refresh(): Promise<void> {
    if (this.isReading || this.isOver || this.state.isPaused) return;
    const { source, screen, now } = this.deps;
    const query = this.wanted;
    clearTimeout(this.timer);
    this.isReading = true;
    const change = await source.read({ ...query, limit: Math.max(20, Math.min(100, screen.size()[1])) }).then(
      (page) => ({ page, query, time: now(), error: '' }),
      (error: unknown) => ({ error: messageOf(error) }),
    );
    this.isReading = false;
    this.show(change);
    if (query === this.wanted) this.schedule();
    else void this.refresh();
  }

  private show(change: Partial<FrameState>): void {
    if (!this.state.isPaused) this.draw(change);
  }

  private schedule(): void {
    if (!this.isOver) this.timer = startTimer(() => void this.refresh(), this.deps.intervalMs);
  }
}
