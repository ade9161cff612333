// Flat lists of settings, and the lines that say how two differ. Users put secrets into headers, bodies and URLs, which no
// schema marks, so a text is only shown for fields that are known to be harmless.

import { canonicalJson } from '#proxy/common/primitives/canonical.ts';
import { isMapping, memberOf } from '#proxy/common/primitives/mapping.ts';
import { redactedText } from '#proxy/common/primitives/schema/redact.ts';
import { truncated } from '#proxy/common/primitives/text/wording.ts';

/** In the order of the report. */
export const changeTitles = {
  'less-protected': 'Less protected',
  'other-protection': 'Other protection, stricter or not',
  'new-consumer': 'New Consumers',
  'no-longer-served': 'No longer served',
  'now-served': 'Now served',
  'other-backend': 'Another backend',
  'other-filters': 'Other filters',
  'other-certificate': 'Another certificate',
  'other-limits': 'Other limits',
  'other-settings': 'Other settings',
  'other-refusal': 'Refused in another way',
} as const;

export type ChangeKind = keyof typeof changeTitles;
export const changeKinds = Object.keys(changeTitles) as ChangeKind[];

export interface GuardedPath {
  readonly kind: 'exact' | 'prefix';
  readonly text: string;
}

export interface Difference {
  readonly kind: ChangeKind;
  readonly text: string;
  /** Set if the difference only concerns these paths of the route. */
  readonly paths?: readonly GuardedPath[] | undefined;
}

export interface Setting {
  /** The section of the report in which a change of this setting appears. */
  readonly kind: ChangeKind;
  readonly value: string;
  /** Null if the value must not be printed. */
  readonly shown: string | null;
}

export type Settings = Map<string, Setting>;

const limit =
  /timeout|timeLimit|\b(?:client|server)?max(?!Version|Age)|\b(?:limits|rate|breaker)\b|PerSecond|concurrency/i;
const harmless =
  /\b(?:address|algorithms?|allowedOrigins|audiences|balancer|clientAuth|copyHeaders|exact|issuers?|\w*[mM]ethods?|m..Version|mode|prefix|protocol|\w*[pP]roxyProtocol\w*|realIpFrom|match-order|scope|trustedPeers|within)$/;

/** Adds every leaf of `value`. `redacted` is the same value without what its schema marks as secret. */
export function addSettings(
  settings: Settings,
  { kind, name }: { readonly kind: ChangeKind; readonly name: string },
  value: unknown,
  redacted = value,
): void {
  const isSecret = redacted === redactedText;
  if (!isSecret && (isMapping(value) || (Array.isArray(value) && value.some(isMapping)))) {
    for (const [key, member] of Object.entries(value)) {
      const inner = isMapping(value) ? `${name}${name === '' ? '' : '.'}${key}` : `${name}[${key}]`;
      addSettings(settings, { kind, name: inner }, member, memberOf(redacted, key));
    }
  } else if (value !== undefined && value !== null) {
    const json = canonicalJson(value);
    const isPlain = /^(?:true|false|[-\d.,[\]]+|"(?:[\d.]{1,6}(?:ms|[smh]))*")$/.test(json) || harmless.test(name);
    const shown = isPlain && json === canonicalJson(redacted ?? null) ? truncated(json.replaceAll('"', ''), 100) : null;
    const unit = typeof value === 'number' && /(?:timeout|timeLimit|lifetime)$/i.test(name) ? 'ms' : '';
    const isLimit = kind !== 'other-protection' && limit.test(name);
    settings.set(name, { kind: isLimit ? 'other-limits' : kind, value: json, shown: shown && shown + unit });
  }
}

export function settingDifferences(before: Settings, after: Settings): Difference[] {
  // An added or removed filter already shows as a change of the flow, so its fields are not listed.
  const partOf = (name: string): string => /^[A-Z][^.]*/.exec(name)?.[0] ?? '';
  const parts = [before, after].map((side) => new Set(['', ...Array.from(side.keys(), partOf)]));
  return [...new Set([...before.keys(), ...after.keys()])].flatMap((name) => {
    const [old, now] = [before.get(name), after.get(name)];
    if (old?.value === now?.value || !parts.every((side) => side.has(partOf(name)))) return [];
    const isHidden = old?.shown === null || now?.shown === null;
    const verb = old === undefined ? 'is set' : now === undefined ? 'is removed' : 'changes';
    const [from, to] = [old?.shown || 'none', now?.shown || 'none'];
    const text = isHidden ? `${name} ${verb}` : from === to ? `${name}: ${from} changes` : `${name}: ${from} → ${to}`;
    return [{ kind: (old ?? now)?.kind ?? 'other-settings', text }];
  });
}
