// Rules, owners and host tables of a data thread. A changed rule is compiled alone and replaced in its owner. A changed
// owner is compiled from its existing rules, and the host table of its listener gets the added and removed hosts. A missing
// or rejected rule is replaced by a closed one, so that its hosts answer 503.
//
// Prepared rules and owners are kept by name until the commit, which decides whether an owner gets the new rule, the
// previous one or a closed one.

import { namespaceOfObjectUnit } from '#proxy/common/contract/units/names.ts';
import type { WireUnit } from '#proxy/common/contract/messages.ts';
import { hostMatch, type OwnerContent, type RuleContent, type Unit } from '#proxy/common/contract/units/units.ts';
import { ManyMap, WeakValueMap } from '#proxy/common/primitives/collections.ts';
import type { HostOwner } from '#proxy/listeners/tls/sni-table.ts';
import type { PipelineInstance } from '#proxy/pipeline/pipeline.ts';
import { HostTable } from '#proxy/router/hosts/host-table.ts';
import { compileOwner, type OwnerRouter } from '#proxy/router/owner.ts';
import type { PipelineSlot } from '#proxy/router/pipeline-slot.ts';
import { closedRule, compileRule, type CompiledRule } from '#proxy/router/rule.ts';

type Rule = CompiledRule<PipelineInstance>;
type Router = OwnerRouter<PipelineInstance>;
export type Hosts = HostTable<PipelineInstance>;

export class Routes {
  private readonly slot: (pipelineUnit: string) => PipelineSlot<PipelineInstance>;
  private readonly rules = new Map<string, Rule>();
  private readonly owners = new Map<string, Router>();
  /** Owners by rule. */
  private readonly holders = new ManyMap();
  /** By name of the listener unit. A table lives for as long as a port or `ownerCounts` refers to it. */
  private readonly tables = new WeakValueMap<Hosts>();
  /** The number of owners in each table. Its keys keep the tables alive whose listener has not arrived yet. */
  private readonly ownerCounts = new Map<Hosts, number>();
  private readonly stagedRules = new Map<string, Rule>();
  private readonly stagedOwners = new Map<string, Router>();
  /** Closed replacements for rejected rules without a previous build. */
  private readonly closed = new Map<string, Rule>();
  /** Rules of the prepared change. Each may still be rejected. */
  private readonly offered = new Map<string, RuleContent>();

  constructor(slot: (pipelineUnit: string) => PipelineSlot<PipelineInstance>) {
    this.slot = slot;
  }

  /** Host table of a listener. Owners may arrive before their listener. */
  table(listener: string): Hosts {
    return this.tables.getOrInsert(listener, () => new HostTable<PipelineInstance>());
  }

  get counts(): { readonly rules: number; readonly owners: number } {
    return { rules: this.rules.size, owners: this.owners.size };
  }

  /** Throws if the rule is invalid. Rules must be prepared before the owners of the same change. */
  prepareRule(unit: Unit<'rule'>, semantics: OwnerContent['semantics']): void {
    this.offered.set(unit.name, unit.content);
    this.stagedRules.set(unit.name, compileRule(unit.name, unit.content, this.slot, semantics));
  }

  /** Called for a rule that was rejected before compiling. Its readable hosts answer 503. */
  refuseRule(wire: WireUnit): void {
    this.offered.set(wire.name, { hosts: readableHosts(wire.content), ipFilter: null, paths: [] });
  }

  /** The path semantics of each rule, after `owners` have replaced those with the same names. */
  semantics(owners: ReadonlyMap<string, OwnerContent>): (rule: string) => OwnerContent['semantics'] {
    const radix = new Set([...owners.values()].flatMap(({ semantics, rules }) => (semantics === 'radix' ? rules : [])));
    return (rule) => {
      if (radix.has(rule)) return 'radix';
      for (const name of this.holders.of(rule)) {
        if (!owners.has(name) && this.owners.get(name)?.content.semantics === 'radix') return 'radix';
      }
      return 'ordered';
    };
  }

  /** Throws if the owner is invalid. */
  prepareOwner(unit: Unit<'owner'>): void {
    const rules = unit.content.rules.map((name) => this.stagedRules.get(name) ?? this.current(name));
    this.stagedOwners.set(unit.name, compileOwner(unit.name, unit.content, rules));
  }

  /** Ignores the `rejected` units of the prepared change. Returns the previous and the new versions of the changed rules. */
  commit(removes: readonly string[], rejected: ReadonlySet<string>): { before: Rule[]; after: Rule[] } {
    const changed = new Set<string>();
    const previous = new Map([...removes, ...this.stagedRules.keys()].map((name) => [name, this.rules.get(name)]));
    for (const name of removes) {
      this.removeOwner(name);
      this.closed.delete(name);
      this.offered.delete(name);
      if (this.rules.delete(name)) changed.add(name);
    }
    for (const [name, rule] of this.stagedRules) {
      if (rejected.has(name)) continue;
      this.rules.set(name, rule);
      changed.add(name);
    }
    for (const [name, router] of this.stagedOwners) {
      if (rejected.has(name)) continue;
      router.ruleNames.forEach((rule, index) => {
        if (rejected.has(rule) && this.stagedRules.has(rule)) router.replaceRule(index, this.current(rule))();
      });
      this.removeOwner(name);
      this.addOwner(router);
    }
    this.replaceRules(changed, rejected);
    this.forgetStaged();
    return {
      before: [...changed].flatMap((name) => previous.get(name) ?? []),
      after: [...changed].flatMap((name) => this.rules.get(name) ?? []),
    };
  }

  forgetStaged(): void {
    for (const [name, content] of this.offered) if (!this.rules.has(name)) this.close(name, content);
    this.offered.clear();
    this.stagedRules.clear();
    this.stagedOwners.clear();
    for (const name of this.closed.keys()) if (this.rules.has(name)) this.closed.delete(name);
  }

  /** Puts the new build of each changed rule, or its closed replacement, into unchanged owners. */
  private replaceRules(changed: ReadonlySet<string>, rejected: ReadonlySet<string>): void {
    const touched = new Set<Router>();
    for (const name of changed) {
      for (const owner of this.holders.of(name)) {
        if (this.stagedOwners.has(owner) && !rejected.has(owner)) continue;
        const router = this.owners.get(owner);
        if (router === undefined) continue;
        router.ruleNames.forEach((rule, index) => {
          if (rule === name) router.replaceRule(index, this.current(name))();
        });
        touched.add(router);
      }
    }
    for (const router of touched) this.table(router.content.listener).update(router);
  }

  ownerOf(listener: string, host: string): HostOwner | null {
    return hostOwnerOf(this.table(listener), host);
  }

  private current(name: string): Rule {
    const rule = this.rules.get(name);
    if (rule !== undefined) return rule;
    const offered = this.offered.get(name);
    return (
      (offered === undefined ? this.closed.get(name) : this.close(name, offered)) ?? closedRule(name, nothingKnown)
    );
  }

  /** Created on demand, because rules are rarely rejected. */
  private close(name: string, content: RuleContent): Rule {
    const rule = closedRule<PipelineInstance>(name, content);
    this.closed.set(name, rule);
    this.offered.delete(name);
    return rule;
  }

  private addOwner(router: Router): void {
    this.owners.set(router.name, router);
    const table = this.table(router.content.listener);
    table.set(router);
    this.ownerCounts.set(table, (this.ownerCounts.get(table) ?? 0) + 1);
    for (const rule of router.ruleNames) this.holders.add(rule, router.name);
  }

  private removeOwner(name: string): void {
    const router = this.owners.get(name);
    if (router === undefined) return;
    this.owners.delete(name);
    const table = this.table(router.content.listener);
    table.remove(name);
    const left = (this.ownerCounts.get(table) ?? 1) - 1;
    if (left > 0) this.ownerCounts.set(table, left);
    else this.ownerCounts.delete(table);
    for (const rule of router.ruleNames) this.holders.remove(rule, name);
  }
}

/** If the hosts are unknown, the closed rule matches all, so that no later rule gets requests meant for it. */
const nothingKnown: RuleContent = { hosts: [], ipFilter: null, paths: [] };

function readableHosts(content: unknown): RuleContent['hosts'] {
  const hosts = typeof content === 'object' && content !== null && 'hosts' in content ? content.hosts : [];
  const parsed = hostMatch.array().safeParse(hosts);
  return parsed.success ? parsed.data : [];
}

/** The owner whose certificates apply to a server name. */
export function hostOwnerOf<T>(table: HostTable<T>, host: string): HostOwner | null {
  const owner = table.chooseCertifier(host);
  if (owner === null) return null;
  const { serverNames, stream, certifiers, certificateNamespaces: configured } = owner.content;
  const [namespace = namespaceOfObjectUnit(owner.ruleNames[0] ?? ''), ...guests] = certifiers ?? [];
  const found = {
    name: owner.name,
    namespace,
    guests: certifiers && new Set(guests),
    isGateway: (serverNames ?? stream) !== undefined || table.hasRoute(host),
  };
  const namespaces = table.certificateNamespaces(host) ?? (configured === undefined ? null : new Set(configured));
  if (namespaces === null) return found;
  // A Gateway's listener for exactly this host is trusted, because its namespace holds the host or was granted it.
  const accepts = (gateway: string): boolean =>
    namespaces.has(namespaceOfObjectUnit(gateway)) || (gateway === owner.name && serverNames?.includes(host) === true);
  return { ...found, accepts };
}
