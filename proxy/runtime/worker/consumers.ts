// A data thread's indexes of Consumers and Plans: one directory for each namespace whose Consumers a filter has used.

import type { ConsumersContent } from '#proxy/common/contract/units/consumers-unit.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { WeakValueMap } from '#proxy/common/primitives/collections.ts';
import { ConsumerDirectory } from '#proxy/pipeline/consumer-directory.ts';
import { keyOfUnit } from '#proxy/common/contract/units/names.ts';
import type { Timer } from '#proxy/common/process/clock.ts';
import { withdrawnCallsMs } from './retired-upstreams.ts';
import type { Staged } from './staged.ts';

export class Consumers {
  private readonly units = new Map<
    string,
    { readonly content: ConsumersContent; readonly directory: ConsumerDirectory }
  >();
  /** A directory lives for as long as a unit or a filter refers to it. */
  private readonly directories = new WeakValueMap<ConsumerDirectory>();
  /** For each directory that only running requests still need: a function that removes its units at once. */
  private readonly retired = new Map<string, () => void>();
  private readonly timer: Timer;

  constructor(timer: Timer) {
    this.timer = timer;
  }

  /** It is empty, and so admits nobody, while its units are missing. */
  directory(name: string): ConsumerDirectory {
    return this.directories.getOrInsert(name, () => new ConsumerDirectory(keyOfUnit(name)));
  }

  prepare({ name, content }: Unit<'consumers'>): Staged {
    return {
      commit: () => {
        this.retired.get(content.directory)?.();
        this.remove(name);
        const directory = this.directory(content.directory);
        this.units.set(name, { content, directory });
        directory.add(content);
      },
      discard() {},
    };
  }

  /**
   * A withdrawn key stops working at once. But a whole directory is only removed because no route uses it any more, so
   * the directory stays for a bounded time if `mayAuthenticate` says that running requests may still look up keys.
   */
  removeAll(names: readonly string[], mayAuthenticate: () => boolean): void {
    for (const [directory, units] of Map.groupBy(names, (name) => this.units.get(name)?.content.directory)) {
      if (directory === undefined) continue;
      const removeUnits = (): void => {
        cancel?.();
        this.retired.delete(directory);
        for (const name of units) this.remove(name);
      };
      const cancel = units.includes(directory) && mayAuthenticate() ? this.timer(withdrawnCallsMs, removeUnits) : null;
      if (cancel === null) removeUnits();
      else this.retired.set(directory, removeUnits);
    }
  }

  private remove(name: string): void {
    const unit = this.units.get(name);
    unit?.directory.remove(unit.content);
    this.units.delete(name);
  }
}
