// Groups the firewall's hits by filter, rule, variable and path pattern. A group is logged at its first hit, and then
// at most once a minute. Clients choose paths and variable names, so each filter also has limits on its groups and its
// log lines.

import { crc32 } from 'node:zlib';
import { LRUCache } from 'lru-cache';
import {
  type HitGroup,
  type HitReport,
  hitsQuestion,
  type ReportedHit,
  wafLimits,
} from '#proxy/common/contract/reports/firewall.ts';
import type { Log } from '#proxy/common/process/log.ts';
import type { Sample } from '#proxy/common/process/metrics/metrics.ts';
import { TimeShares } from '#proxy/common/process/time-shares.ts';
import {
  type Exclusion,
  exclusionRule,
  proposeExclusion,
  proposeFieldExclusion,
} from '#proxy/filters/waf/rules/exclusions.ts';

interface Group extends Omit<ReportedHit, 'value'>, Pick<HitReport, 'filter' | 'tenant' | 'outcome' | 'score'> {
  readonly count: number;
  loggedAt: number;
}

/** In characters. A response to the operator may have 512 KiB. */
const maxAnswerLength = 300_000;

export class HitTable {
  /** The samples of `waf_total_refused_requests`, by their labels. */
  readonly refusals = new LRUCache<string, Sample>({ max: 1000 });
  private readonly filters = new LRUCache<string, LRUCache<string, Group>>({
    max: wafLimits.filtersWithHits,
    memoMethod: () => new LRUCache({ max: wafLimits.groupsOfFilter }),
  });
  private readonly logLimiter: TimeShares;
  private readonly log: Log;
  private readonly now: () => number;

  constructor(log: Log, now: () => number) {
    this.log = log;
    this.now = now;
    // Each filter may log a burst of 100 lines, and then one line a second.
    this.logLimiter = new TimeShares(now, { burstMs: 100_000, share: 1, leastMs: 1000 });
  }

  add({ filter, tenant, pipeline, ruleGroup, outcome, refusal, score, hits, requestId, client }: HitReport): void {
    if (outcome === 'blocked' && refusal !== undefined) {
      const labels = { ruleGroup, ruleID: String(refusal.rule), action: refusal.action };
      const key = JSON.stringify(labels);
      this.refusals.set(key, [labels, (this.refusals.get(key)?.[1] ?? 0) + 1]);
    }
    const groups = this.filters.memo(filter);
    for (const { value, ...hit } of hits) {
      const key = `${hit.rule} ${hit.variable} ${hit.path}`;
      const { count = 0, loggedAt = -Infinity } = groups.get(key) ?? {};
      const group = { ...hit, filter, tenant, outcome, score, count: count + 1, loggedAt };
      groups.set(key, group);
      if (this.now() < loggedAt + 60_000 || !this.logLimiter.mayAsk(filter)) continue;
      group.loggedAt = this.now();
      this.logLimiter.take(filter, 0);
      const { message: reason, ...fields } = describe(group);
      const name = filter.slice(filter.lastIndexOf('/') + 1);
      this.log.warn(
        { pipeline, ...fields, filter: name, reason, client, ...(requestId && { requestId }), ...(value && { value }) },
        'a firewall rule has matched',
      );
    }
  }

  answer(question: unknown): { groups: HitGroup[]; isCut: boolean } {
    const namespaces = new Set(hitsQuestion.parse(question));
    const all = [...this.filters.values()].flatMap((groups) =>
      [...groups.values()].filter(({ tenant }) => namespaces.has(tenant)),
    );
    const groups: HitGroup[] = [];
    let length = 0;
    for (const group of all.toSorted((a, b) => b.count - a.count)) {
      const described = describe(group);
      if ((length += JSON.stringify(described).length) > maxAnswerLength) break;
      groups.push(described);
    }
    return { groups, isCut: groups.length < all.length };
  }
}

function describe({ tenant: _tenant, loggedAt: _loggedAt, ...group }: Group): HitGroup {
  const { rule, variable, path } = group;
  if (rule === 0) return { ...group, exclusion: '', secRule: '' };
  const [exclusion, secRule] = bothForms(proposeExclusion(rule, variable, path));
  const forField = proposeFieldExclusion(variable, path);
  if (forField === null) return { ...group, exclusion, secRule };
  const [fieldExclusion, fieldSecRule] = bothForms(forField);
  return { ...group, exclusion, secRule, fieldExclusion, fieldSecRule };
}

function bothForms(exclusion: Exclusion): [yaml: string, secLang: string] {
  const { rule, rules, variable, path } = exclusion;
  // Single quotes need no escapes in a JSON log, and neither text can contain one.
  const fields = [
    rules === undefined ? `rule: ${rule}` : `rules: ${rules}`,
    variable && `variable: '${variable}'`,
    `path: '${path}'`,
  ];
  const yaml = `{ ${fields.filter(Boolean).join(', ')} }`;
  return [yaml, exclusionRule(exclusion, 1e9 + (crc32(yaml) % 1e9))];
}
