// The interface of a suite of `npm run test:conformance`. A suite that cannot be installed throws, and counts as
// failed.

export interface SuiteSetting {
  /** Seed for all random values. */
  readonly seed: number;
  /** Runs only part of the suite, selected by the suite's own case names. */
  readonly only: string | undefined;
  /**
   * Whether a suite that measures latencies enforces its limits or only reports them. A shared machine cannot enforce
   * them.
   */
  readonly latency: 'judged' | 'told';
}

export interface SuiteResult {
  readonly passed: number;
  readonly of: number;
  /** How many cases must pass. */
  readonly bar: number;
  /** The failures of the run, one line each. */
  readonly failures: readonly string[];
  /** Notes for the reader, one line each: what was skipped, and why. */
  readonly notes?: readonly string[];
}

export interface Suite {
  readonly name: string;
  run(setting: SuiteSetting): Promise<SuiteResult>;
}

/** A suite also fails if it is below its bar without naming a failure, or if it ran no cases. */
export function fails({ passed, of, bar, failures }: SuiteResult): boolean {
  return failures.length > 0 || passed < bar || of === 0;
}

/** `http  155 of 160  bar 155  PASS  12 s`. */
export function line(name: string, result: SuiteResult, seconds: number): string {
  const verdict = fails(result) ? 'FAIL' : 'PASS';
  const { passed, of, bar } = result;
  return `${name.padEnd(16)}  ${`${passed} of ${of}`.padEnd(13)}  bar ${String(bar).padEnd(5)}  ${verdict}  ${seconds} s`;
}
