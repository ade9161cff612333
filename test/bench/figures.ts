// What the bench reports: a figure is one line of its table.

export interface Figure {
  readonly what: string;
  readonly value: string;
  /** Absent if the figure is only informative. */
  readonly target?: string;
  /** The target is a guard (see `Limit`). */
  readonly isGuard?: true;
  readonly passed?: boolean;
  /** The figure compares with the last release. Such figures check the run, and are left off the page. */
  readonly isReleaseCheck?: true;
  /** What the value was made from, or is best read beside. */
  readonly detail?: string;
  readonly headline?: Headline;
}

/** A line of one of the page's first two tables, which shows the same measurement for several gateways. */
export interface Headline {
  readonly title: string;
  readonly unit: string;
  /** By the name of the gateway. Less is better, unless the title says otherwise. */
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

/**
 * A number is a goal. A guard is no goal: it is a value that we have measured, with room for noise, and only reveals
 * that the figure has become worse. docs/internals/benchmark-targets.md says how much room a guard gets.
 */
export type Limit = number | { readonly guard: number };

export function noted(what: string, value: number, unit = ''): Figure {
  return { what, value: shown(value, unit) };
}

export function atMost(what: string, limit: Limit, value: number, unit = ''): Figure {
  const most = typeof limit === 'number' ? limit : limit.guard;
  return {
    what,
    target: `≤ ${most.toLocaleString('en')}${unit}`,
    ...(typeof limit !== 'number' && { isGuard: true }),
    value: shown(value, unit),
    passed: value <= most,
  };
}

export function exactly(what: string, target: number, value: number): Figure {
  return { what, target: shown(target), value: shown(value), passed: value === target };
}

/** The median of ratios that were each taken within one round, so that a noisy round counts once. */
export function ratioOf(
  what: string,
  target: Limit | undefined,
  own: readonly number[],
  other: readonly number[],
): Figure {
  const ratios = own.map((value, round) => value / (other[round] ?? Number.NaN));
  const figure = target === undefined ? noted(what, median(ratios)) : atMost(what, target, median(ratios));
  return { ...figure, value: `${figure.value} (${rangeOf(ratios)})` };
}

export function rangeOf(values: readonly number[]): string {
  return `${shown(Math.min(...values))}–${shown(Math.max(...values))}`;
}

/** In runs without a regression, the medians of these ratios were between 0.93 and 1.09. */
const maxRatioToRelease = 1.15;

/** `own` and `released` are costs in the same rounds. */
export function releaseCheck(what: string, own: readonly number[], released: readonly number[]): Figure {
  return { ...ratioOf(what, maxRatioToRelease, own, released), isReleaseCheck: true };
}

/** The costs of the same rounds in the current version and in the last release. */
export type PairedCosts = readonly [own: readonly number[], released: readonly number[]];

/**
 * On a shared machine, the median ratio differs by up to a tenth from one pair of processes to the next. So after a miss,
 * `measurePair` starts two further pairs, and the rounds of all three pairs count.
 */
export async function confirmedReleaseCheck(what: string, measurePair: () => Promise<PairedCosts>): Promise<Figure> {
  const first = await measurePair();
  const check = releaseCheck(what, ...first);
  if (check.passed === true) return check;
  const pairs = [first, await measurePair(), await measurePair()];
  const [own, released] = [pairs.flatMap((pair) => pair[0]), pairs.flatMap((pair) => pair[1])];
  const detail = `three pairs of processes: ${pairs.map((pair) => releaseCheck(what, ...pair).value).join(', ')}`;
  return { ...releaseCheck(what, own, released), detail };
}

/**
 * For results of which more is better, and whose rounds differ too much for a median. The check is only missed if even
 * our best round is clearly below the release's worst.
 */
export function noisyReleaseCheck(what: string, own: readonly number[], released: readonly number[]): Figure {
  const least = Math.min(...released) / maxRatioToRelease;
  const [target, detail] = [`best round ≥ ${shown(least)}`, `the release: ${rangeOf(released)}`];
  return { what, value: rangeOf(own), target, passed: Math.max(...own) >= least, detail, isReleaseCheck: true };
}

/** A missed guard or comparison with the last release fails the run. A missed goal does not. */
export function isRegression(figure: Figure): boolean {
  return figure.passed === false && guards(figure);
}

const guards = ({ isGuard, isReleaseCheck }: Figure): boolean => isGuard === true || isReleaseCheck === true;

/** CPU that a feature adds, in percent of a plain request. */
export function shareOf(what: string, micros: number, plain: PlainCost, target?: Limit): Figure {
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

export function tableLine(row: string, figure: Figure): string {
  const { what, value, target = '', passed, detail = '' } = figure;
  const [limit, success] = guards(figure) ? [`guard ${target}`, 'held'] : [target, 'met'];
  const verdict = passed === undefined ? '' : passed ? success : 'missed';
  return `| ${[`\`${row}\``, what, value, limit, verdict, detail].join(' | ')} |`;
}

/** For rows that run as programs of their own. bench.ts reads these lines. */
export function report(...figures: readonly Figure[]): void {
  for (const figure of figures) console.log(JSON.stringify(figure));
}
