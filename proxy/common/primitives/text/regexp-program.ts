// The parts of a compiled program of re2js that the gateway reads. re2js exports neither the type nor the codes.

export interface Instruction {
  readonly op: number;
  readonly out: number;
  readonly arg: number;
  readonly runes: ArrayLike<number>;
  matchRune(codePoint: number): boolean;
}

export interface Program {
  readonly start: number;
  readonly inst: readonly Instruction[];
  /** The assertions with which every match starts. */
  startCond(): number;
}

export const op = {
  alternative: 1,
  capture: 3,
  assertion: 4,
  fail: 5,
  match: 6,
  nothing: 7,
  characterClass: 8,
  character: 9,
} as const;

/** The bits of an assertion's `arg`. `textStart` is `^` without the flag `m`, and `\A`. */
export const place = { lineStart: 1, lineEnd: 2, textStart: 4, textEnd: 8, wordEdge: 16, noWordEdge: 32 } as const;
