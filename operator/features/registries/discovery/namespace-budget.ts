// Bounds what the registries of one namespace make the operator and the proxies hold.

import type { Instance } from './driver.ts';
import { RegistryError } from './registry-error.ts';

/** The limit for all registries of a namespace together. Each KiB of an instance's tags counts as one more instance. */
export const maxInstancesPerNamespace = 100_000;

export class NamespaceBudget {
  private used = 0;

  /** Returns null if `next` may replace `former`. */
  refusalOf(former: readonly Instance[], next: readonly Instance[]): RegistryError | null {
    if (this.used - sizeOf(former) + sizeOf(next) <= maxInstancesPerNamespace) return null;
    const limit = `the registries of a namespace may deliver ${maxInstancesPerNamespace} instances`;
    return new RegistryError('TooMany', `${limit}; remove pools, or move a ServiceRegistry to another namespace`);
  }

  replace(former: readonly Instance[], next: readonly Instance[]): void {
    this.used += sizeOf(next) - sizeOf(former);
  }
}

function sizeOf(instances: readonly Instance[]): number {
  let size = 0;
  for (const { tags = [] } of instances) size += 1 + Math.floor(tags.reduce((sum, tag) => sum + tag.length, 0) / 1024);
  return size;
}
