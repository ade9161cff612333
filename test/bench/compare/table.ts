// The bench's results: as Markdown for the README, and verdicts as lines of text for a terminal.

import { cpuRatios, looseFactor, median, type Measured, type Verdict } from './bars.ts';
import type { Round, RowResult } from './contest.ts';
import type { FilterStats } from '../in-process/filters.ts';
import type { IdleMemory } from '../idle-memory.ts';
import type { LookupStats } from '../in-process/lookup.ts';
import type { MemoryResult } from './memory.ts';
import type { RestStats } from './rest.ts';
import { measuredOn } from '#test/support/bench-results.ts';

export interface TableInput extends Measured {
  readonly memory: readonly MemoryResult[];
  readonly verdicts: readonly Verdict[];
  readonly rounds: number;
  readonly seconds: number;
  readonly versions: readonly string[];
}

const filterRows: ReadonlySet<string> = new Set(['file', 'gzip', 'cache-1k', 'cache-64k', 'kafka', 'filters']);

/**
 * Tables by README section, so that the filters can be measured again on their own. Sections without results are left
 * out.
 */
export function renderSections(input: TableInput): [section: string, text: string][] {
  const rowsOf = (isFilter: boolean) => ({
    results: input.results.filter(({ row }) => filterRows.has(row.name) === isFilter),
    verdicts: input.verdicts.filter(({ row }) => filterRows.has(row) === isFilter),
  });
  const sections: [string, TableInput][] = [
    ['bench', { ...input, ...rowsOf(false), filters: [] }],
    ['filters', { ...input, ...rowsOf(true), memory: [], idle: [], rest: null, lookups: [] }],
  ];
  return sections
    .filter(([, { results, memory, verdicts }]) => results.length + memory.length + verdicts.length > 0)
    .map(([section, part]) => [section, renderTable(part)]);
}

function renderTable(input: TableInput): string {
  const { results, memory, idle, rest, lookups, filters, verdicts, rounds, seconds, versions } = input;
  const parts = [
    `${measuredOn()}; ${versions.join(', ')}.\n` +
      `${rounds} interleaved rounds of ${seconds} s, medians; ratio to nginx of the same round in brackets (lowest–highest).`,
    ...results.map(renderRow),
  ];
  if (memory.length > 0) parts.push(renderMemory(memory));
  if (idle.length > 0) parts.push(renderIdle(idle));
  if (rest !== null) parts.push(renderRest(rest));
  if (lookups.length > 0) parts.push(renderLookups(lookups));
  if (filters.length > 0) parts.push(renderFilters(filters));
  if (verdicts.length > 0) parts.push(renderVerdicts(verdicts));
  return parts.join('\n\n');
}

/** One line for each number: row, name, value, bar, PASS or FAIL. */
export function verdictLines(verdicts: readonly Verdict[], { loose }: { loose: boolean }): string {
  const width = Math.max(...verdicts.map(({ what }) => what.length));
  const lines = verdicts.map(({ row, what, value, bar, spread, passed, note }) => {
    const stats = `${value.toFixed(2).padStart(7)}  ≤ ${bar.toFixed(2).padEnd(6)}`;
    const range = spread[0] === spread[1] ? '' : `  (${spread.map((edge) => edge.toFixed(2)).join('–')})`;
    const verdict = `${passed ? 'PASS' : 'FAIL'}${range}${note === '' ? '' : `, ${note}`}`;
    return `${row.padEnd(9)} ${what.padEnd(width)} ${stats} ${verdict}`;
  });
  const slack = `short run: bars for CPU are ${looseFactor} times those of the whole run, missed when all rounds miss them; no latency is judged`;
  return [...lines, ...(loose ? [slack] : [])].join('\n');
}

function renderRow({ row, rounds, memoryAfter }: RowResult): string {
  const [first = []] = rounds.values();
  const lines = [...rounds].map(([name, own]) => [
    name,
    `${median(own.map((round) => round.cpuPerRequest)).toFixed(1)} ${ratio(own, first)}`,
    Math.round(median(own.map((round) => round.load.perSecond))).toString(),
    milliseconds(own.map((round) => round.load.p50Ms)),
    milliseconds(own.map((round) => round.load.p99Ms)),
    (memoryAfter.get(name) ?? Number.NaN).toFixed(0),
  ]);
  const heads = ['gateway', 'CPU us per request', 'requests/s', 'p50 ms', 'p99 ms', 'PSS MB after'];
  return titled(`${row.title} (\`${row.name}\`)`, heads, lines);
}

function ratio(own: readonly Round[], first: readonly Round[]): string {
  const found = cpuRatios(own, first);
  if (found.length === 0) return '';
  return `(${median(found).toFixed(2)}; ${Math.min(...found).toFixed(2)}–${Math.max(...found).toFixed(2)})`;
}

function milliseconds(values: readonly number[]): string {
  const value = median(values);
  return Number.isNaN(value) ? '–' : value.toFixed(2);
}

function renderMemory(memory: readonly MemoryResult[]): string {
  const lines = memory.map(({ peer, idleMb, connectedMb, connections, afterLoadMb }) => [
    peer,
    idleMb.toFixed(0),
    `${connectedMb.toFixed(0)} (${(((connectedMb - idleMb) * 1024) / connections).toFixed(1)} KB each)`,
    afterLoadMb.toFixed(0),
  ]);
  return titled('Memory, PSS in MB', ['gateway', 'idle', '5,000 idle connections', 'after 10 s of load'], lines);
}

function renderIdle(idle: readonly IdleMemory[]): string {
  const kb = (bytes: number): string => (bytes / 1024).toFixed(1);
  const lines = idle.map(({ kind, connections, bare, gateway, above }) => [
    kind,
    String(connections),
    kb(bare),
    kb(gateway),
    kb(above),
  ]);
  const heads = ['connections', 'how many', 'bare server', 'ours', 'above'];
  return titled('An idle connection, KB of resident memory', heads, lines);
}

function renderRest({ loadSeconds, restSeconds, freshMb, warmMb, afterMb }: RestStats): string {
  const heads = ['just started', 'warm', `after ${loadSeconds} s of load and ${restSeconds} s of rest`];
  return titled('Our resident memory, MB', heads, [[freshMb, warmMb, afterMb].map((mb) => mb.toFixed(0))]);
}

function renderFilters(filters: readonly FilterStats[]): string {
  return titled(
    'What filters add to a request',
    ['filters', 'CPU us'],
    filters.map(({ what, micros }) => [what, micros.toFixed(2)]),
  );
}

function renderLookups(lookups: readonly LookupStats[]): string {
  return titled(
    'One look-up',
    ['routes', 'us'],
    lookups.map(({ what, micros }) => [what, micros.toFixed(2)]),
  );
}

function renderVerdicts(verdicts: readonly Verdict[]): string {
  const lines = verdicts.map(({ what, bar, value, spread, passed, note }) => [
    what,
    `≤ ${bar.toFixed(2)}`,
    value.toFixed(2),
    spread.map((edge) => edge.toFixed(2)).join('–'),
    `${passed ? 'PASS' : 'FAIL'}${note === '' ? '' : `, ${note}`}`,
  ]);
  return titled('Bars', ['number', 'bar', 'median', 'spread', 'verdict'], lines);
}

function titled(title: string, heads: readonly string[], lines: readonly (readonly string[])[]): string {
  const row = (cells: readonly string[]): string => `| ${cells.join(' | ')} |`;
  const rule = `|${heads.map(() => '---|').join('')}`;
  return [`**${title}**`, '', row(heads), rule, ...lines.map(row)].join('\n');
}
