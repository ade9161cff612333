// What consumers have used, as the console and `easegress usage` show it. The console's page uses the type, so this file
// imports nothing.

/** One measure of one consumer. Periods are those of UTC. */
export interface UsageRow {
  readonly namespace: string;
  readonly consumer: string;
  /** The AIGatewayController that lists the consumer; `` for the kind Consumer. */
  readonly controller: string;
  readonly plan: string;
  readonly measure: 'requests' | 'tokens' | 'usd';
  readonly today: number;
  readonly thisMonth: number;
  readonly lastMonth: number;
  /** Null without a limit. */
  readonly leftToday: number | null;
  readonly leftThisMonth: number | null;
  /** The periods of `today`, `thisMonth` and `lastMonth`, as in 2030-01-31, 2030-01 and 2029-12. */
  readonly date: string;
  readonly month: string;
  readonly previousMonth: string;
  /** Only for `usd`: the tokens that the amounts leave out, because their price is unknown. */
  readonly unpricedTokensToday?: number;
  readonly unpricedTokensThisMonth?: number;
  readonly unpricedTokensLastMonth?: number;
}

const periodColumns = ['date', 'month', 'previousMonth'] as const;
/** Scripts read columns by position, so new ones go last. */
const csvColumns = [
  'namespace',
  'consumer',
  'controller',
  'plan',
  'measure',
  'today',
  'thisMonth',
  'lastMonth',
  'leftToday',
  'leftThisMonth',
  ...periodColumns,
  'unpricedTokensToday',
  'unpricedTokensThisMonth',
  'unpricedTokensLastMonth',
] as const;

/** Follows RFC 4180, except that lines end with LF. */
export function usageCsv(rows: readonly UsageRow[]): string {
  const lines = [csvColumns, ...rows.map((row) => csvColumns.map((column) => csvField(row, column)))];
  return lines.map((fields) => `${fields.join(',')}\n`).join('');
}

/** What spreadsheets would run as a formula, or turn into a number, a date or a truth value. */
const notText =
  /^(?:[^a-z]|(?:true|false)$|(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)(?:uary|ruary|ch|il|e|y|ust|t|tember|ober|ember)?[-.\d]+$)/i;

function csvField(row: UsageRow, column: keyof UsageRow): string {
  const value = row[column];
  if (typeof value !== 'string' || periodColumns.some((period) => period === column)) return String(value ?? '');
  const text = notText.test(value) ? `'${value}` : value;
  return /[",\r\n]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
