// The result of a row of `npm run bench:cluster`: numbers with a bar, and further numbers that are reported without
// one.

export interface Verdict {
  readonly what: string;
  /** In readable form, such as `< 100 ms`. */
  readonly bar: string;
  readonly value: string;
  readonly passed: boolean;
}

export interface Measurement {
  readonly what: string;
  readonly value: string;
}

export interface Outcome {
  readonly verdicts: readonly Verdict[];
  readonly measurements: readonly Measurement[];
}

export function below(what: string, bar: number, value: number, unit: string): Verdict {
  return { what, bar: `< ${bar}${unit}`, value: shown(value, unit), passed: value < bar };
}

export function atMost(what: string, bar: number, value: number, unit = ''): Verdict {
  return { what, bar: `≤ ${bar}${unit}`, value: shown(value, unit), passed: value <= bar };
}

export function exactly(what: string, bar: number, value: number): Verdict {
  return { what, bar: String(bar), value: String(value), passed: value === bar };
}

export function shown(value: number, unit = ''): string {
  return `${Math.abs(value) >= 100 || Number.isInteger(value) ? Math.round(value) : value.toFixed(Math.abs(value) < 10 ? 2 : 1)}${unit}`;
}

/** The values need not be sorted. With few values, a high quantile is the maximum. */
export function quantile(values: readonly number[], share: number): number {
  return values.toSorted((a, b) => a - b).at(Math.ceil(values.length * share) - 1) ?? Number.NaN;
}

export function lines(row: string, { verdicts, measurements }: Outcome): string {
  const told = [
    ...verdicts.map(({ what, value, bar, passed }) => [what, value, bar, passed ? 'PASS' : 'FAIL']),
    ...measurements.map(({ what, value }) => [what, value, '', '']),
  ];
  return told
    .map(([what = '', value = '', bar = '', verdict = '']) =>
      `${row.padEnd(9)} ${what.padEnd(64)} ${value.padStart(10)}  ${bar.padEnd(10)} ${verdict}`.trimEnd(),
    )
    .join('\n');
}

export function markdown(outcomes: readonly (readonly [title: string, outcome: Outcome])[]): string {
  const table = outcomes.flatMap(([, { verdicts }]) =>
    verdicts.map(({ what, bar, value, passed }) => `| ${what} | ${bar} | ${value} | ${passed ? 'PASS' : 'FAIL'} |`),
  );
  const further = outcomes.flatMap(([, { measurements }]) =>
    measurements.map(({ what, value }) => `| ${what} | ${value} |`),
  );
  return [
    '| number | bar | value | verdict |',
    '|---|---|---|---|',
    ...table,
    '',
    '| further figures | |',
    '|---|---|',
    ...further,
  ].join('\n');
}
