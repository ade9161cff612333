// Sends the same requests to another proxy and to the gateway. Every difference must be listed, and every listed one must occur.

import type { SuiteResult } from './suite.ts';

type Texts = Readonly<Record<string, string>>;

export interface Difference {
  /** Matches `host request # field: value of the other proxy => value of the gateway`. */
  readonly lines: RegExp;
  /** How many requests show the difference. `many` means that it affects all requests to a backend. */
  readonly requests: number | 'many';
  readonly reason: string;
}

export interface Probe<Ports> {
  readonly host: string;
  readonly name: string;
  readonly send: (ports: Ports) => Promise<Texts>;
}

/** `isWhole`: no probe was left out, so the number of requests with each difference is known. */
export async function compare<Ports>(
  all: readonly Probe<Ports>[],
  { theirs, ours }: Readonly<Record<'theirs' | 'ours', Ports>>,
  { differences, isWhole }: { readonly differences: readonly Difference[]; readonly isWhole: boolean },
): Promise<SuiteResult> {
  const found: string[][] = [];
  for (const { host, name, send } of all) {
    const [expected, actual] = [await send(theirs), await send(ours)];
    found.push(differing(expected, actual).map((line) => `${host} ${name} # ${line}`));
  }
  const isListed = (line: string): boolean => differences.some(({ lines }) => lines.test(line));
  const failures = found.flat().filter((line) => !isListed(line));
  const notes: string[] = [];
  for (const { lines, requests, reason } of differences) {
    const count = found.filter((one) => one.some((line) => lines.test(line))).length;
    if (count > 0) notes.push(`${count} differ: ${reason}`);
    if (isWhole && (requests === 'many' ? count === 0 : count !== requests))
      failures.push(`listed for ${requests} requests, but found in ${count}: ${reason}`);
  }
  return {
    passed: found.filter((one) => one.every(isListed)).length,
    of: all.length,
    bar: all.length,
    failures,
    notes,
  };
}

function differing(expected: Texts, actual: Texts): string[] {
  const names = Object.keys({ ...expected, ...actual }).filter((name) => expected[name] !== actual[name]);
  // If the status differs, all other differences follow from that.
  return (names.includes('status') ? ['status'] : names).map(
    (name) => `${name}: ${expected[name] ?? 'none'} => ${actual[name] ?? 'none'}`,
  );
}
