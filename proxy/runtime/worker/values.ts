// Long filter values of a data thread. The content of a name never changes (common/contract/units/units.ts), so values can be added
// before the commit, and filters of the same change can use them.

import type { Unit } from '#proxy/common/contract/units/units.ts';
import type { Staged } from './staged.ts';

export class Values {
  private readonly values = new Map<string, Buffer>();

  prepare(unit: Unit<'value'>): Staged {
    const isNew = !this.values.has(unit.name);
    if (isNew) this.values.set(unit.name, Buffer.from(unit.content.base64, 'base64'));
    return {
      commit() {},
      discard: () => {
        if (isNew) this.values.delete(unit.name);
      },
    };
  }

  find(name: string): Buffer | undefined {
    return this.values.get(name);
  }

  remove(name: string): void {
    this.values.delete(name);
  }
}
