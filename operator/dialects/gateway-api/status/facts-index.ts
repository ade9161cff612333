// Keeps the facts about the objects of the Gateway API for the status table, and knows whose status a change affects.

import { mappingsIn } from '#proxy/common/primitives/mapping.ts';
import { type GatewayApiFacts, gatewayFactsIn } from '../compile/facts.ts';
import { gatewayApiKinds } from '../resources/shared.ts';
import { isHeldBack } from '#operator/compile/bugs.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import type { ConditionInput } from '#operator/control/status/conditions.ts';
import type { KindStatus, StatusChange } from '#operator/control/status/status.ts';
import { Ancestors } from './ancestors.ts';
import {
  describeClass,
  describeForeign,
  describeGateway,
  describeListenerSet,
  describePolicy,
  describeRoute,
  type Description,
  type GatewayApiStatus,
} from './describe.ts';

declare module '#operator/control/status/object-status.ts' {
  interface Described {
    /** For objects of the Gateway API that are ours. `conditions` is then a summary. */
    readonly gatewayApi?: GatewayApiStatus;
  }
}

export class FactsIndex implements KindStatus {
  readonly kinds = [...gatewayApiKinds];
  private readonly objects = new Map<string, RawObject>();
  private readonly facts = new Map<string, GatewayApiFacts>();
  /** Listener unit → keys of Gateways and ListenerSets. A port that several objects share does not name them as origins. */
  private readonly gateways = new Map<string, Set<string>>();
  private readonly ancestors = new Ancestors();

  take({ objects = [], delta, acked = [] }: StatusChange): Iterable<string> {
    const dirty = new Set<string>();
    const changed = new Set<string>();
    for (const change of objects) {
      if (change.type === 'delete') {
        if (this.objects.delete(change.key)) changed.add(change.key);
      } else if (gatewayApiKinds.has(change.object.kind)) {
        this.objects.set(keyOf(change.object), change.object);
        changed.add(keyOf(change.object));
      }
    }
    for (const [key, facts] of gatewayFactsIn(delta)) {
      this.setFacts(key, facts);
      changed.add(key);
    }
    for (const key of changed) {
      const object = this.objects.get(key);
      const facts = this.facts.get(key);
      this.ancestors.setPolicy(key, facts?.kind === 'policy' ? object : undefined);
      const route = object !== undefined && facts?.kind === 'route' ? { object, facts } : undefined;
      this.ancestors.setRoute(key, route, dirty);
      dirty.add(key);
    }
    for (const unit of acked === 'all' ? [] : acked) for (const key of this.gateways.get(unit) ?? []) dirty.add(key);
    return dirty;
  }

  /** Null if the usual conditions apply: the object is too broken to tell whose it is. */
  describe(key: string, input: ConditionInput): Description | Pick<Description, 'conditions'> | null {
    // The facts describe the previous version, so they must not be reported for this generation.
    if (isHeldBack(input.diagnostics)) return null;
    const facts = this.facts.get(key);
    if (facts === undefined) {
      const foreign = this.objects.has(key) && input.diagnostics.every(({ severity }) => severity !== 'error');
      return foreign ? describeForeign(input.generation) : null;
    }
    switch (facts.kind) {
      case 'class':
        return describeClass(facts, input.generation);
      case 'gateway':
        return describeGateway(facts, input);
      case 'listenerSet':
        return describeListenerSet(facts, input);
      case 'route':
        return describeRoute(facts, mappingsIn(this.objects.get(key)?.spec['parentRefs']), input);
      case 'policy':
        return describePolicy(facts, this.ancestors.of(key), input);
    }
  }

  private setFacts(key: string, facts: GatewayApiFacts | null): void {
    for (const unit of unitsOf(this.facts.get(key))) {
      const gateways = this.gateways.get(unit);
      gateways?.delete(key);
      if (gateways?.size === 0) this.gateways.delete(unit);
    }
    if (facts === null) this.facts.delete(key);
    else this.facts.set(key, facts);
    for (const unit of unitsOf(facts)) this.gateways.set(unit, (this.gateways.get(unit) ?? new Set()).add(key));
  }
}

function unitsOf(facts: GatewayApiFacts | null | undefined): readonly string[] {
  return facts?.kind === 'gateway' || facts?.kind === 'listenerSet'
    ? facts.listeners.flatMap(({ unit }) => unit ?? [])
    : [];
}
