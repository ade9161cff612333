// `easegress usage`: what each consumer has used in this month and the last.

import { z } from 'zod';
import { usageCsv, type UsageRow } from '#operator/control/usage/usage-rows.ts';
import { measures } from '#proxy/common/contract/reports/budgets.ts';
import { oneOf, readCommandLine } from '#proxy/common/process/flags.ts';
import { aligned, printed } from './print.ts';
import type { Terminal } from './terminal.ts';
import { TopSource } from './top/source.ts';
import { topSettings } from './top/top.ts';

export const usageSettings = z.strictObject({
  namespace: z.string().default('').describe('only the consumers of this namespace (-n); default: all'),
  output: oneOf('text', 'csv', 'json', 'yaml').prefault('text').describe('text, csv, json or yaml (-o)'),
  ...topSettings.pick({ debug: true, kubeconfig: true, context: true, release: true }).shape,
});

const [text, amount] = [z.string(), z.number()];
const page: z.ZodType<UsageRow[]> = z.array(
  z.object({
    namespace: text,
    consumer: text,
    controller: text,
    plan: text,
    measure: z.enum(measures),
    today: amount,
    thisMonth: amount,
    lastMonth: amount,
    leftToday: amount.nullable(),
    leftThisMonth: amount.nullable(),
    date: text,
    month: text,
    previousMonth: text,
    unpricedTokensToday: amount.exactOptional(),
    unpricedTokensThisMonth: amount.exactOptional(),
    unpricedTokensLastMonth: amount.exactOptional(),
  }),
);

export async function usageCommand(argv: readonly string[], terminal: Terminal): Promise<number> {
  const { words, settings } = readCommandLine(usageSettings, argv, terminal.env);
  const { namespace, output } = settings;
  using source = new TopSource(settings, terminal);
  const rows = (await source.readPage('usage', page)).filter(
    (row) => (namespace === '' || row.namespace === namespace) && (words.length === 0 || words.includes(row.consumer)),
  );
  terminal.out(output === 'csv' ? usageCsv(rows) : printed(output, rows, () => formatTable(rows)));
  const unknown = words.filter((name) => rows.every(({ consumer }) => consumer !== name));
  if (unknown.length > 0) throw new Error(`there is no consumer ${unknown.join(', ')}; \`easegress usage\` lists all`);
  if (rows.length === 0) terminal.err('There are no consumers. `easegress new consumer NAME` creates one.\n');
  return 0;
}

function formatTable(rows: readonly UsageRow[]): string {
  return aligned([
    [
      'NAMESPACE',
      'CONSUMER',
      'PLAN',
      'MEASURE',
      'TODAY',
      'LEFT',
      'THIS MONTH',
      'LEFT',
      'LAST MONTH',
      'DATE',
      'UNPRICED TOKENS',
    ],
    ...rows.map((row) => [
      row.namespace,
      row.controller === '' ? row.consumer : `${row.controller}/${row.consumer}`,
      row.plan || '-',
      row.measure,
      ...[row.today, row.leftToday, row.thisMonth, row.leftThisMonth, row.lastMonth].map((value) =>
        String(value ?? '-'),
      ),
      row.date ?? '-',
      formatUnpriced(row),
    ]),
  ]);
}

function formatUnpriced({ unpricedTokensThisMonth = 0, unpricedTokensLastMonth = 0 }: UsageRow): string {
  if (unpricedTokensThisMonth + unpricedTokensLastMonth === 0) return '-';
  return `${unpricedTokensThisMonth} this month, ${unpricedTokensLastMonth} last month`;
}
