// Digests of all that decides who may use a route and where its requests go: its match, its protections, and the units on
// its way. Names of units are left out, because they change when a sibling path is added. So are endpoints, certificates
// and Consumers.

import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { pick } from '#proxy/common/primitives/mapping.ts';
import { pipelinesOf } from '#proxy/common/contract/units/route-plan.ts';
import type { AnyUnit, PathContent, RuleContent } from '#proxy/common/contract/units/units.ts';

export interface DigestOptions {
  readonly find: (name: string) => AnyUnit | undefined;
  /** Rejected units count by their name, because their builds stay as they are. */
  readonly rejected: ReadonlySet<string>;
  /** Another release of the operator may write the same filter differently, so only the kinds of filters count. */
  readonly isUpgrade: boolean;
}

const matchFields = [
  'path',
  'pathPrefix',
  'pathRegexp',
  'methods',
  'headers',
  'matchAllHeader',
  'queries',
  'matchAllQuery',
];
const pathFields = [...matchFields, 'ipFilter', 'callers', 'rewriteTarget', 'setHeaders'];
const brokerFields = ['anonymous', 'usernameClaim', 'usernameFromCertificate', 'aclFile', 'protectsSessions'];

export class RouteDigests {
  private readonly options: DigestOptions;
  private readonly digests = new Map<string, string>();

  constructor(options: DigestOptions) {
    this.options = options;
  }

  ofPath(path: PathContent, rule: RuleContent, owner: string | null): string {
    const units = [owner, rule.listenerFilters ?? null, ...pipelinesOf({ path })].map((name) => this.ofUnit(name));
    return digest([pick(path, ...pathFields), pick(rule, 'hosts', 'exceptHosts', 'ipFilter'), units]);
  }

  ofBroker(broker: string, listener: string | null): string {
    return this.ofUnit(broker) + this.ofUnit(listener);
  }

  private ofUnit(name: string | null): string {
    if (name === null || this.options.rejected.has(name)) return name ?? '';
    return this.digests.getOrInsertComputed(name, () => digest(this.essenceOf(this.options.find(name))));
  }

  private essenceOf(unit: AnyUnit | undefined): unknown {
    const ofUnits = (names: Readonly<Record<string, string>>) =>
      Object.entries(names).map(([role, name]) => `${role} ${this.ofUnit(name)}`);
    if (unit?.kind === 'listener') {
      const { tls, trustedPeers, realIpFrom } = unit.content;
      return [unit.name, tls?.clientAuth ?? 'none', trustedPeers ?? [], realIpFrom ?? []];
    }
    if (unit?.kind === 'owner') {
      const { listener, before, after, listenerFilters, ipFilter, fallthrough, tls } = unit.content;
      const units = [listener, before, after, ...(listenerFilters?.pipelines ?? [])].map((name) => this.ofUnit(name));
      return [units, ipFilter, fallthrough, tls?.clients !== undefined];
    }
    if (unit?.kind === 'pipeline') {
      const { filters, flow, data } = unit.content;
      if (this.options.isUpgrade) return filters.map(({ kind }) => kind);
      return [filters.map((filter) => ({ ...filter, upstreams: ofUnits(filter.upstreams).toSorted() })), flow, data];
    }
    if (unit?.kind === 'upstream')
      return [unit.content.servers.map(({ host, port, path }) => [host, port, path]), unit.content.endpoints];
    if (unit?.kind !== 'broker' || unit.content.service === null) return null;
    // The users of a password file are like Consumers.
    const { service } = unit.content;
    return [pick(service, ...brokerFields), service.passwordFile !== undefined, ofUnits(service.pipelines).toSorted()];
  }
}

function digest(value: unknown): string {
  return shortDigest(canonicalJson(value));
}
