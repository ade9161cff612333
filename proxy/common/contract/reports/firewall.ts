// What the web application firewall has found. Data threads report hits to the main thread, which groups them for the log
// and for the question `wafHits`.

import { z } from 'zod';

const mebibyte = 1024 * 1024;

export const wafLimits = {
  /** For each thread of the firewall. */
  ruleSets: 32,
  moduleBytes: 384 * mebibyte,
  heapBytes: 256 * mebibyte,
  /** For each proxy. */
  queuedRequests: 1024,
  queuedBytes: 64 * mebibyte,
  filtersWithHits: 200,
  groupsOfFilter: 250,
  /** A request above this size counts as large. Each value in the request adds `bytesOfValue` to its size. */
  smallRequestBytes: 16 * 1024,
  bytesOfValue: 200,
} as const;

export interface ReportedHit {
  /** The rule's ID; 0 if the filter refused without a rule, as for a blocked address or an oversized body. */
  readonly rule: number;
  readonly variable: string;
  readonly message: string;
  readonly path: string;
  /** Only with `logValues`. */
  readonly value?: string;
}

export interface HitReport {
  /** The name of the pipeline's unit, a slash, and the name of the filter. */
  readonly filter: string;
  readonly tenant: string;
  readonly pipeline: string;
  readonly ruleGroup: string;
  /** `detected`: the request would have been blocked. */
  readonly outcome: 'blocked' | 'detected' | 'passed';
  readonly refusal: { readonly rule: number; readonly action: string } | undefined;
  readonly score: number;
  readonly hits: readonly ReportedHit[];
  readonly requestId: string;
  readonly client: string;
}

/** The hits of one rule in one variable, on one kind of path. Outcome and score describe the most recent hit. */
const hitGroup = z.object({
  filter: z.string(),
  rule: z.number(),
  variable: z.string(),
  message: z.string(),
  count: z.number(),
  outcome: z.string(),
  score: z.number(),
  /** An entry for `exclusions`, and the same in SecLang. Both are empty for rule 0. */
  exclusion: z.string(),
  secRule: z.string(),
  path: z.string().optional(),
  /** An exclusion that exempts the matched argument from all rules, as an entry for `exclusions` and in SecLang. */
  fieldExclusion: z.string().optional(),
  fieldSecRule: z.string().optional(),
});
export type HitGroup = z.infer<typeof hitGroup>;

/** The operator asks for the hits of the pipelines in these namespaces. */
export const hitsQuestion = z.array(z.string());
/** How many requests the rules of one filter have judged since the proxy started, and how many got no verdict. */
const inspections = z.object({ filter: z.string(), inspected: z.number(), skipped: z.number() });
export type Inspections = z.infer<typeof inspections>;

export const hitsAnswer = z.object({
  groups: z.array(hitGroup),
  isCut: z.boolean(),
  inspections: z.array(inspections),
});

/** The `kind` of the firewall's live states. */
export const firewallStateKind = 'firewall';

/** The diagnostics channel on which `easegress test` gets each verdict, and a promise for each detection that begins. */
export const verdictChannel = 'easegress:firewall';

export interface VerdictNotice {
  readonly clientPort: number;
  /** Also true if the firewall only detects. */
  readonly refuses: boolean;
  readonly rules: readonly number[];
  readonly reason: string;
}
