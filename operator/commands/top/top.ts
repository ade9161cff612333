// `easegress top`: what fails, what is slow, since when and why, and the busiest parts of the gateway. At a terminal it
// refreshes until the user quits; otherwise it prints once.

import { z } from 'zod';
import { sortNames, viewNames, type TopPage, type TopQuery } from '#operator/admin/traffic/page.ts';
import { maxRows } from '#proxy/common/contract/reports/traffic.ts';
import { durationField, durationMs } from '#proxy/common/primitives/schema/duration.ts';
import { oneOf, readCommandLine, SettingsError } from '#proxy/common/process/flags.ts';
import { commandFields } from '../input/arguments.ts';
import { lines, printed } from '../print.ts';
import type { Terminal } from '../terminal.ts';
import { runInteractive, type Screen } from './interactive.ts';
import { lacksProxies, problemLines, summaryLines } from './report.ts';
import { TopSource } from './source.ts';
import { tableLines } from './table.ts';

const limitRange = `a whole number from 1 to ${maxRows}`;

export const topSettings = z.strictObject({
  view: oneOf(...viewNames)
    .prefault('routes')
    .describe(`rows of the table: ${viewNames.join(', ')}`),
  sort: oneOf(...sortNames)
    .prefault('requests')
    .describe('order of the rows, by the last minute: requests, errors (4xx and 5xx), failures (5xx) or latency'),
  limit: z
    .string()
    .transform(Number)
    .pipe(z.int(limitRange).min(1, limitRange).max(maxRows, limitRange))
    .prefault('20')
    .describe('rows to print with --once or --output'),
  namespace: z.string().default('').describe('only the traffic of this namespace (-n); default: all'),
  once: oneOf('true', 'false').prefault('false').describe('print once, also at a terminal'),
  output: oneOf('text', 'wide', 'json', 'yaml').optional().describe('print once, as text, wide, json or yaml (-o)'),
  interval: durationField('').transform(durationMs).prefault('2s').describe('time between refreshes, from 1s to 1h'),
  debug: z
    .string()
    .default('')
    .describe('debug port of an operator or of `easegress run`, such as 9091; default: the operator of the cluster'),
  kubeconfig: commandFields.kubeconfig,
  context: commandFields.context,
  release: z.string().default('').describe('release as name or namespace/name, if the cluster has several'),
});

/** `screen` is null unless both input and output are a terminal. */
export async function topCommand(
  argv: readonly string[],
  terminal: Terminal,
  screen: Screen | null = null,
): Promise<number> {
  const { words, settings } = readCommandLine(topSettings, argv, terminal.env);
  const { view, sort, limit, namespace, once, output, interval } = settings;
  if (interval < 1000 || interval > 3_600_000) throw new SettingsError('--interval must be from 1s to 1h');
  const isData = output === 'json' || output === 'yaml';
  const query: TopQuery = { view, sort, limit, namespace, names: isData ? 'titles' : 'labels', ...objectIn(words) };
  using source = new TopSource(settings, terminal);
  const page = await source.read(query);
  if (screen !== null && once === 'false' && output === undefined) {
    await runInteractive({ screen, source, query, page, intervalMs: interval, now: terminal.now });
    return 0;
  }
  const text = (): string => lines(formatPage(page, query, { isWide: output === 'wide', now: terminal.now() }));
  terminal.out(printed(isData ? output : 'text', page, text));
  return lacksProxies(page) || page.missing.length > 0 ? 1 : 0;
}

/** `cart`, `pipeline/cart` or `pipeline cart`, as with kubectl. */
function objectIn(words: readonly string[]): Pick<TopQuery, 'kind' | 'name'> {
  const text = words.join(' ');
  if (viewNames.some((view) => view === text)) {
    throw new SettingsError(`use --view ${text} to list ${text}, or KIND/${text} for an object of that name`);
  }
  const [whole, kind = '', name = ''] = /^(?:(?:(\w+)[/ ])?([^/ ]+))?$/.exec(text) ?? [];
  if (whole !== undefined) return { kind, name };
  throw new SettingsError(`${text} is not an object; write it as in: easegress top pipeline/cart -n shop`);
}

function formatPage(
  page: TopPage,
  query: TopQuery,
  { isWide, now }: { readonly isWide: boolean; readonly now: number },
): string[] {
  const hasMoreCalls = ['routes', 'calls'].includes(query.view) && (page.mesh?.callCount ?? 0) > query.limit;
  const cut = [...(page.isCut ? [query.view] : []), ...(hasMoreCalls ? ['calls'] : [])];
  return [
    ...summaryLines(page, now).map(({ text }) => text),
    '',
    ...problemLines(page, now).map(({ text }) => text),
    '',
    ...tableLines(page, query, { isWide, width: Infinity }).map(({ text }) => text),
    ...cut.map((view) => `There are more ${view}; use --limit, --sort, --namespace or the name of an object.`),
  ];
}
