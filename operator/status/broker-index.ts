// What the status of an MQTTProxy says beyond its findings and acks: whether its broker serves anybody, and whether it
// runs on several proxies without a store. Only status knows how many there are.

import { brokerUnitName } from '#proxy/contract/broker-unit.ts';
import { diagnostic, type Diagnostic } from '#proxy/contract/diagnostics.ts';
import type { Origin } from '#proxy/contract/units.ts';
import type { CompileDelta } from '#operator/compile/result.ts';
import type { AckState } from './acks.ts';

const none: readonly Diagnostic[] = [];
const message =
  'several proxies run this broker without a common store, so clients of one proxy get no messages from the others; set `store.redis`, or run one proxy';

export class BrokerIndex {
  /** By unit. */
  private readonly states = new Map<string, 'suspended' | 'memory' | 'shared'>();

  take({ upserts, removes }: CompileDelta): void {
    for (const name of removes) this.states.delete(name);
    for (const { unit } of upserts) {
      if (unit.kind !== 'broker') continue;
      const { service } = unit.content;
      this.states.set(unit.name, service === null ? 'suspended' : service.redis === undefined ? 'memory' : 'shared');
    }
  }

  /** Its unit only keeps the sessions, so the object is not programmed. */
  isSuspended({ kind, namespace, name }: Origin): boolean {
    return kind === 'MQTTProxy' && this.states.get(brokerUnitName(namespace, name)) === 'suspended';
  }

  findings(object: Origin, { sessions }: AckState): readonly Diagnostic[] {
    if (object.kind !== 'MQTTProxy') return none;
    const unit = brokerUnitName(object.namespace, object.name);
    if (this.states.get(unit) !== 'memory') return none;
    // A proxy that changes its operator has two sessions for a moment.
    const proxies = new Set(sessions.filter(({ holds }) => holds(unit)).map(({ pod, id }) => pod?.uid ?? id));
    return proxies.size > 1 ? [diagnostic('MQTTStoreMissing', object, 'spec.store', message)] : none;
  }
}
