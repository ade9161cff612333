// A data thread's indexes of Consumers and Plans: one directory for each namespace whose Consumers a filter has used.

import { type ConsumersContent, directoryPrefix } from '#proxy/common/contract/units/consumers-unit.ts';
import type { Unit } from '#proxy/common/contract/units/units.ts';
import { getOrInsert } from '#proxy/common/primitives/collections.ts';
import { ConsumerDirectory } from '#proxy/pipeline/consumer-directory.ts';
import type { Staged } from './staged.ts';

export class Consumers {
  private readonly units = new Map<string, ConsumersContent>();
  private readonly directories = new Map<string, ConsumerDirectory>();

  /** It is empty, and so admits nobody, while its units are missing. */
  directory(name: string): ConsumerDirectory {
    return getOrInsert(this.directories, name, () => new ConsumerDirectory(name.slice(directoryPrefix.length)));
  }

  prepare({ name, content }: Unit<'consumers'>): Staged {
    return {
      commit: () => {
        this.remove(name);
        this.units.set(name, content);
        this.directory(content.directory).add(content);
      },
      discard() {},
    };
  }

  remove(name: string): void {
    const content = this.units.get(name);
    if (content !== undefined) this.directory(content.directory).remove(content);
    this.units.delete(name);
  }
}
