// Warns of an MQTTProxy without a store that runs on several proxies. Only status knows how many there are.

import { diagnostic, type Diagnostic } from '#proxy/contract/diagnostics.ts';
import type { Origin } from '#proxy/contract/units.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import type { AckState } from './acks.ts';

const none: readonly Diagnostic[] = [];
const message =
  'several proxies run this broker without a common store, so clients of one proxy get no messages from the others; set `store.redis`, or run one proxy';

export class LoneBrokers {
  /** Units of brokers that keep their sessions in memory. */
  private readonly units = new Set<string>();

  take({ upserts, removes }: CompileDelta): void {
    for (const name of removes) this.units.delete(name);
    for (const { unit } of upserts) {
      if (unit.kind !== 'broker') continue;
      const { service } = unit.content;
      if (service !== null && service.redis === undefined) this.units.add(unit.name);
      else this.units.delete(unit.name);
    }
  }

  /** `units` are those of the object. */
  findings(object: Origin, units: Iterable<string>, { sessions }: AckState): readonly Diagnostic[] {
    const unit = object.kind === 'MQTTProxy' ? [...units].find((name) => this.units.has(name)) : undefined;
    if (unit === undefined) return none;
    // A proxy that changes its operator has two sessions for a moment.
    const proxies = new Set(sessions.filter(({ holds }) => holds(unit)).map(({ pod, id }) => pod?.uid ?? id));
    return proxies.size > 1 ? [diagnostic('MQTTStoreMissing', object, 'spec.store', message)] : none;
  }
}
