// The status of an MQTTProxy beyond its findings and acks: whether its broker serves clients, and whether it runs on
// several proxies without a store. Only status knows the number of proxies.

import { brokerUnitName } from '#proxy/common/contract/units/broker-unit.ts';
import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import type { AckState } from '#operator/fleet/publish/acks.ts';
import { conditionsOf, type ConditionInput } from '#operator/control/status/conditions.ts';
import type { StatusChange, Described, KindStatus } from '#operator/control/status/status.ts';

const none: readonly Diagnostic[] = [];
const message =
  'several proxies run this broker without a common store, so clients of one proxy get no messages from the others; set `store.redis`, or run one proxy';

export class BrokerIndex implements KindStatus {
  readonly kinds = ['MQTTProxy'];
  /** By unit. */
  private readonly states = new Map<string, 'suspended' | 'memory' | 'shared'>();

  take({ delta }: StatusChange): Iterable<string> {
    const { upserts = [], removes = [] } = delta ?? {};
    for (const name of removes) this.states.delete(name);
    for (const { unit } of upserts) {
      if (unit.kind !== 'broker') continue;
      const { service } = unit.content;
      this.states.set(unit.name, service === null ? 'suspended' : service.redis === undefined ? 'memory' : 'shared');
    }
    return [];
  }

  /** The unit of a suspended broker only keeps the sessions, so the object is not programmed. */
  describe(key: string, input: ConditionInput): Described | null {
    const [, namespace = '', name = ''] = key.split('/');
    if (this.states.get(brokerUnitName(namespace, name)) !== 'suspended') return null;
    return { conditions: conditionsOf({ ...input, units: new Map() }) };
  }

  findings(object: Origin, { sessions }: AckState): readonly Diagnostic[] {
    const unit = brokerUnitName(object.namespace, object.name);
    if (this.states.get(unit) !== 'memory') return none;
    // A proxy that switches to another operator briefly has two sessions.
    const proxies = new Set(sessions.filter(({ holds }) => holds(unit)).map(({ pod, id }) => pod?.uid ?? id));
    return proxies.size > 1 ? [diagnostic('MQTTStoreMissing', object, 'spec.store', message)] : none;
  }
}
