// A command's input and output: the process in production, strings in tests. Commands return their exit code: 0 for
// success, 1 if the subject is invalid or unavailable, 2 for a usage error.

export interface Terminal {
  readonly env: Readonly<Record<string, string | undefined>>;
  /** All of standard input. */
  readonly stdin: () => Promise<Buffer>;
  readonly out: (text: string) => void;
  readonly err: (text: string) => void;
  /** Milliseconds since 1970. */
  readonly now: () => number;
}
