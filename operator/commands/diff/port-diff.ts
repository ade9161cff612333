// Compares one port in two states: routes a member of each class of requests in both, and collects what differs.

import { isSidecar } from '#proxy/common/contract/sidecar.ts';
import { hostText } from '#proxy/common/contract/units/host-text.ts';
import { schemeOfListener } from '#proxy/common/contract/units/stream-unit.ts';
import type { IpFilterContent, ListenerContent } from '#proxy/common/contract/units/units.ts';
import { shortDigest } from '#proxy/common/primitives/crypto/digest.ts';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import { escapePath, headerText, rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { redactedText } from '#proxy/common/primitives/schema/redact.ts';
import type { EditedObjects } from './behaviour/edited-objects.ts';
import { conditionsOf, type Outcome, type Port, type Rule } from './behaviour/port.ts';
import type { ProtectedServers } from './behaviour/protected-servers.ts';
import { type Difference, type GuardedPath, settingDifferences } from './behaviour/settings.ts';
import { differencesOf } from './behaviour/treatment.ts';
import { type Change, changeOf, type ChangePlace } from './change.ts';
import {
  addressClasses,
  hostClasses,
  type Matcher,
  matchersOf,
  maxVariants,
  pathClasses,
  type Probe,
  variantsOf,
} from './requests/classes.ts';
import { changedAmong, type Fingerprinted, isOpenExpression, pathDoubts, usesExpression } from './requests/doubts.ts';

/** What the comparisons of all ports share. */
export interface Comparison {
  readonly servers: ProtectedServers;
  readonly oldObjects: EditedObjects;
  readonly newObjects: EditedObjects;
  /** The old ports on other addresses, from which a route may have come. */
  readonly elsewhere: readonly Port[];
}

const maxProbes = 2_000_000;

export class PortDiff {
  readonly listener: ListenerContent;
  readonly undecided = new Set<string>();
  private readonly before: Port;
  private readonly after: Port;
  private readonly comparison: Comparison;
  /** The change for each pair of old and new outcome; null if they do not differ. */
  private readonly found = new Map<string, Change | null>();
  private readonly ofHosts = new Map<string, readonly Change[]>();
  private readonly addresses = new Map<string, readonly string[]>();
  private readonly expressions = new Map<string, readonly Matcher[]>();
  /** The cached differences for each pair of old and new outcome. */
  private readonly differences = new Map<string, readonly Difference[]>();
  private probes = 0;

  constructor(listener: ListenerContent, before: Port, after: Port, comparison: Comparison) {
    this.comparison = comparison;
    this.listener = listener;
    this.before = before;
    this.after = after;
    for (const host of hostClasses([...before.hosts, ...after.hosts])) this.compareHost(host);
    this.doubtHosts();
  }

  get changes(): Change[] {
    return [...this.found.values()].filter((change) => change !== null);
  }

  serves(probe: Probe): boolean {
    return [this.before, this.after].some((port) => port.outcomeOf(probe).treatment !== null);
  }

  /** The changes that touch a request. One that is not known yet is added, with `example`. */
  changesOf(probe: Probe, example = probe): Change[] {
    const [old, now] = [this.before.outcomeOf(probe), this.after.outcomeOf(probe)];
    const key = `${old.id}\n${now.id}\n${old.path === now.path}`;
    const all = this.differences.getOrInsertComputed(key, () => [
      ...this.routeDifferences(probe, old, now),
      ...this.moveDifferences(probe, old, now),
      ...this.serverDifferences(old, now),
    ]);
    const applies = all.map(({ paths }) => paths?.some((path) => this.mayMatch(path, probe)) ?? true);
    const ofRoute = this.record(key + applies.join(), example, () => [
      all.filter((_, index) => applies[index]),
      {
        before: old.title,
        after: now.title,
        objects: this.editedObjects(old, now),
        edited: this.editedFields(old, now),
      },
    ]);
    return [...this.hostChanges(probe.host), ...ofRoute];
  }

  /**
   * Whether the probe may stand for requests to a guarded path. If a route's regular expression partly overlaps that
   * path, there may be no probe that matches both, so every probe counts.
   */
  private mayMatch({ kind, text }: GuardedPath, { host, target }: Probe): boolean {
    const [start, path] = [text.toLowerCase(), decodedPathOf(target).toLowerCase()];
    if (kind === 'exact') return path === start;
    const isCut = (one: Matcher): boolean => start.startsWith(one.start) && isOpenExpression(one);
    return path.startsWith(start) || this.expressions.get(host)?.some(isCut) === true;
  }

  private hostChanges(host: string): readonly Change[] {
    const { before, after } = this;
    return this.ofHosts.getOrInsertComputed(host, () => {
      const probe = { method: 'GET', host, target: '/', headers: [] };
      const ofPort = this.record('', probe, () => [before.differencesTo(after)]);
      const isSecure = (port: Port): boolean =>
        port.listener?.tls !== undefined && (port.listener.mqtt !== undefined || port.rulesFor(host).length > 0);
      if (!isSecure(before) || !isSecure(after)) return ofPort;
      return [...ofPort, ...this.certificateChanges(probe)];
    });
  }

  /** Each host that the new certificate does not cover becomes a separate change, so that the report names the host. */
  private certificateChanges(probe: Probe): Change[] {
    const [old, now] = [this.before.certificateFor(probe.host), this.after.certificateFor(probe.host)];
    const differences = settingDifferences(old.settings, now.settings);
    // A host in `.invalid` stands for all hosts that no rule names.
    const isUncovered = differences.length > 0 && !now.fits && !probe.host.endsWith('.invalid');
    if (isUncovered) {
      const text = `clients reject the new certificate for this host${old.fits ? '' : ', as they did the old one'}`;
      differences.unshift({ kind: 'other-certificate', text });
    }
    const { oldObjects, newObjects } = this.comparison;
    return this.record(JSON.stringify([differences, isUncovered && probe.host]), probe, () => {
      const edited = [
        ...old.units.flatMap((unit) => oldObjects.of(unit)),
        ...now.units.flatMap((unit) => newObjects.of(unit)),
      ];
      return [differences, { objects: [...new Set(edited)] }];
    });
  }

  private record(key: string, probe: Probe, compare: () => [Difference[], Omit<ChangePlace, 'example'>?]): Change[] {
    if (!this.found.has(key)) {
      const [differences, place] = compare();
      this.found.set(
        key,
        differences.length === 0 ? null : changeOf(differences, { ...place, example: this.exampleOf(probe) }),
      );
    }
    const change = this.found.get(key) ?? null;
    return change === null ? [] : [change];
  }

  private editedObjects(old: Outcome, now: Outcome): string[] {
    const namesOf = (objects: EditedObjects, { unit, treatment }: Outcome): string[] => [
      ...(unit === undefined ? [] : objects.of(unit)),
      ...(treatment?.pipelines ?? []).flatMap((pipeline) => objects.behind(pipeline)),
    ];
    const { oldObjects, newObjects } = this.comparison;
    return [...new Set([...namesOf(newObjects, now), ...namesOf(oldObjects, old)])];
  }

  private editedFields(old: Outcome, now: Outcome): string[] {
    const { oldObjects, newObjects } = this.comparison;
    const pipelinesOf = ({ treatment }: Outcome): readonly string[] => treatment?.pipelines ?? [];
    const units = (outcome: Outcome): string[] => [outcome.unit ?? '', ...pipelinesOf(outcome)];
    return [...new Set([...newObjects.fieldsOf(units(now)), ...oldObjects.fieldsOf(units(old))])];
  }

  private serverDifferences(old: Outcome, { treatment }: Outcome): Difference[] {
    // If an address list or a redirect stopped the request before, routeDifferences() already reports that lost protection.
    if (treatment === null || old.stoppedBy !== undefined || isSidecar([this.listener.audience])) return [];
    return this.comparison.servers.differences(old.treatment, treatment);
  }

  private routeDifferences(probe: Probe, old: Outcome, now: Outcome): Difference[] {
    if (now.treatment === null) {
      return old.id === now.id
        ? []
        : [{ kind: old.treatment === null ? 'other-refusal' : 'no-longer-served', text: '' }];
    }
    const lost = (what: string): Difference => ({ kind: 'less-protected', text: `lost: ${what}` });
    const backend = now.treatment.settings.get('backend');
    if (old.treatment === null) {
      const lines = ['backend', 'filters'].map(
        (name) => `${name}: ${now.treatment?.settings.get(name)?.shown ?? 'none'}`,
      );
      return [
        ...(old.stoppedBy === undefined ? [] : [lost(old.stoppedBy)]),
        ...lines.map((text) => ({ kind: 'now-served' as const, text })),
      ];
    }
    const differences = differencesOf(old.treatment, now.treatment);
    if (old.path !== now.path)
      differences.push({ kind: 'other-filters', text: `the server's path: ${old.path} → ${now.path}` });
    // Detects a lost IP filter: this client now reaches a backend that only listed addresses used to reach.
    const wasListed = (ip: string): boolean => {
      const { id, isListed, treatment } = this.before.outcomeOf({ ...probe, ip });
      return isListed === true && id !== old.id && treatment?.settings.get('backend')?.value === backend?.value;
    };
    if (differences.length > 0 && now.title !== old.title && this.addresses.get(probe.host)?.some(wasListed) === true)
      differences.push(lost('the address list'));
    return differences;
  }

  /** Reports a backend that moved to another listening address, where different clients can reach it. */
  private moveDifferences(probe: Probe, old: Outcome, { treatment: now }: Outcome): Difference[] {
    const hasBackend = ({ treatment }: Outcome): boolean =>
      treatment?.settings.get('backend')?.value === now?.settings.get('backend')?.value;
    if (now === null || hasBackend(old)) return [];
    return this.comparison.elsewhere.flatMap((port): Difference[] => {
      const there = port.outcomeOf(probe);
      if (there.treatment === null || !hasBackend(there)) return [];
      const gateway = port.listener?.gateway;
      const text = `new on this address; it was served on ${gateway === undefined ? 'the shared one' : `that of Gateway ${gateway}`}`;
      return [{ kind: 'other-protection', text }, ...differencesOf(there.treatment, now)];
    });
  }

  private compareHost(host: string): void {
    this.hostChanges(host);
    const [old, now] = [this.before.rulesFor(host), this.after.rulesFor(host)];
    const rules = [...old, ...now];
    if (rules.length > 0 && this.before.versionOf(old) === this.after.versionOf(now)) return;
    const place = this.placeOf(host);
    const matchers = rules.flatMap(({ owner, content }) =>
      content.paths.flatMap((path) => matchersOf(path, owner.content.semantics === 'radix')),
    );
    // A sidecar's incoming port is skipped, because its paths come from the ServiceMesh's `allow`, which mesh-edits.ts compares.
    if (this.listener.meshTls === undefined && matchers.some(usesExpression)) {
      const changed = changedAmong(entriesOf(this.before, old), entriesOf(this.after, now));
      for (const doubt of pathDoubts(changed, matchers)) this.undecided.add(`${place}: ${doubt}`);
    }
    const outer = rules.flatMap(({ owner, content }) => [owner.content.ipFilter, content.ipFilter]);
    const listsOf = (some: readonly Matcher[]): IpFilterContent[] =>
      [...new Set([...outer, ...some.map(({ path }) => path.ipFilter)])].filter((list) => list !== null);
    this.addresses.set(host, addressClasses(listsOf(matchers)));
    const byStart = Map.groupBy(matchers, ({ start }) => start);
    this.expressions.set(host, matchers.filter(usesExpression));
    const guarded = old
      .flatMap((rule) =>
        rule.content.paths.flatMap((_, index) => this.before.route(rule, index).treatment?.filters ?? []),
      )
      .flatMap((filters) => filters.flatMap(({ paths = [] }) => paths));
    for (const text of pathClasses([...matchers, ...guarded])) {
      if (this.probes > maxProbes)
        return void this.undecided.add(`port ${this.listener.port}: only ${maxProbes} kinds of requests were tried`);
      const lower = text.toLowerCase();
      const near = Array.from({ length: lower.length + 1 }, (_, end) => byStart.get(lower.slice(0, end)) ?? [])
        .flat()
        .filter((one) => one.kind !== 'exact' || one.text === text);
      const variants = variantsOf(
        { method: 'GET', host, target: escapePath(text), headers: [] },
        near.map(({ path }) => path),
      );
      if (variants.length > maxVariants)
        this.undecided.add(
          `${place}: only ${maxVariants} combinations of methods, headers and queries were tried for a path`,
        );
      const addresses = addressClasses(listsOf(near));
      this.probes += variants.length * addresses.length;
      for (const probe of variants)
        for (const ip of addresses) this.changesOf(addresses.length === 1 ? probe : { ...probe, ip });
    }
  }

  private doubtHosts(): void {
    const isWide = ({ content: { hosts } }: Rule): boolean =>
      hosts.length === 0 || hosts.some(({ kind }) => kind !== 'exact');
    const [old, now] = [this.before.rules.filter(isWide), this.after.rules.filter(isWide)];
    const patterns = [...old, ...now].flatMap(({ content }) => content.hosts.filter(({ kind }) => kind !== 'exact'));
    const texts = [...new Set(patterns.map(hostText))];
    if (texts.length < 2 || !patterns.some(({ kind }) => kind === 'regexp')) return;
    if (changedAmong(entriesOf(this.before, old), entriesOf(this.after, now)).length > 0)
      this.undecided.add(`port ${this.listener.port}: the hosts ${texts.slice(0, 8).join(', ')} may overlap`);
  }

  private placeOf(host: string): string {
    const { port, gateway, audience } = this.listener;
    const isUsual = gateway !== undefined || port === (this.listener.tls === undefined ? 80 : 443);
    const where = gateway === undefined ? (audience === 'default' ? '' : `[${audience}] `) : `[Gateway ${gateway}] `;
    return `${where}${schemeOfListener(this.listener)}://${isUsual ? host : joinHostPort(host, port)}`;
  }

  /** Routes that compare a credential are common, so the values of such names are hidden. */
  private exampleOf({ method, host, target, headers, ip, caller }: Probe): string {
    const shown = (name: string, value: string): string =>
      /auth|key|token|secret|pass|cookie|sig|session|cred/i.test(name) || value.length > 16 ? redactedText : value;
    const query = target
      .slice(rawPathOf(target).length)
      .replaceAll(/([^?&=]+)=([^&]*)/g, (_, name: string, value: string) => `${name}=${shown(name, value)}`);
    const isHttp = schemeOfListener(this.listener).startsWith('http');
    return [
      isHttp ? `${method} ${this.placeOf(host)}${rawPathOf(target)}${query}` : this.placeOf(host),
      ...headers.map(([name, value]) => `with ${name}: ${shown(name, headerText(value))}`),
      ...[ip, caller].flatMap((client) => (client === undefined ? [] : [`from ${client}`])),
    ].join(' ');
  }
}

function entriesOf(port: Port, rules: readonly Rule[]): (Matcher & Fingerprinted)[] {
  return rules.flatMap((rule) => {
    const { semantics, merged, ipFilter } = rule.owner.content;
    const { paths, ...own } = rule.content;
    return paths.flatMap((path, index) => {
      const settings = Array.from(
        port.route(rule, index).treatment?.settings ?? [],
        ([name, { value }]) => name + value,
      ).toSorted();
      const parts = [semantics, merged, ipFilter, own, conditionsOf(path), path.rewriteTarget, path.redirect, settings];
      const fingerprint = shortDigest(JSON.stringify(parts));
      return matchersOf(path, semantics === 'radix').map((matcher) => ({ ...matcher, fingerprint }));
    });
  });
}
