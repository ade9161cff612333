// What the bench reports: a figure is one line of its table.

export interface Figure {
  readonly what: string;
  readonly value: string;
  /** Absent if the figure is only informative. */
  readonly target?: string;
  readonly passed?: boolean;
  /** What the value was made from, or is best read beside. */
  readonly detail?: string;
  readonly headline?: Headline;
}

/** A line of the page's first table, which shows the same measurement for several gateways. */
export interface Headline {
  readonly title: string;
  readonly unit: string;
  /** By the name of the gateway. Less is better. */
  readonly values: Readonly<Record<string, number>>;
}

export interface Settings {
  /** A scratch folder. */
  readonly dir: string;
  readonly short: boolean;
  readonly rounds: number;
  readonly seconds: number;
}

/** CPU of one of our plain HTTP/1.1 requests in this run, in microseconds. */
export type PlainCost = number;

export function noted(what: string, value: number, unit = ''): Figure {
  return { what, value: shown(value, unit) };
}

export function atMost(what: string, target: number, value: number, unit = ''): Figure {
  return {
    what,
    target: `≤ ${target.toLocaleString('en')}${unit}`,
    value: shown(value, unit),
    passed: value <= target,
  };
}

export function exactly(what: string, target: number, value: number): Figure {
  return { what, target: shown(target), value: shown(value), passed: value === target };
}

/** The median of ratios that were each taken within one round, so that a noisy round counts once. */
export function ratioOf(
  what: string,
  target: number | undefined,
  own: readonly number[],
  other: readonly number[],
): Figure {
  const ratios = own.map((value, round) => value / (other[round] ?? Number.NaN));
  const figure = target === undefined ? noted(what, median(ratios)) : atMost(what, target, median(ratios));
  return { ...figure, value: `${figure.value} (${shown(Math.min(...ratios))}–${shown(Math.max(...ratios))})` };
}

/** CPU that a feature adds, in percent of a plain request. */
export function shareOf(what: string, micros: number, plain: PlainCost, target?: number): Figure {
  const [title, percent] = [`CPU of ${what}, in plain requests`, (100 * micros) / plain];
  const figure = target === undefined ? noted(title, percent, ' %') : atMost(title, target, percent, ' %');
  return { ...figure, detail: shown(micros, ' µs') };
}

export function shown(value: number, unit = ''): string {
  const size = Math.abs(value);
  const digits = size >= 100 || Number.isInteger(value) ? 0 : size < 10 ? 2 : 1;
  return value.toLocaleString('en', { minimumFractionDigits: digits, maximumFractionDigits: digits }) + unit;
}

/** The values need not be sorted. With few values, a high quantile is the maximum. */
export function quantile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b).at(Math.ceil(values.length * share) - 1) ?? Number.NaN;
}

export const median = (values: readonly number[]): number => quantile(values, 0.5);

export function tableLine(row: string, { what, value, target = '', passed, detail = '' }: Figure): string {
  const verdict = passed === undefined ? '' : passed ? 'met' : 'missed';
  return `| ${[`\`${row}\``, what, value, target, verdict, detail].join(' | ')} |`;
}

/** For rows that run as programs of their own. bench.ts reads these lines. */
export function report(...figures: readonly Figure[]): void {
  for (const figure of figures) console.log(JSON.stringify(figure));
}
