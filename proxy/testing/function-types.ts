// The types of `easegress/function`, for inline functions. The module has no code, so write `import type`.

/** The second argument of a function, and the third of a method `fetch`. */
export interface Context {
  /** The same as `process.env`. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly name: string;
  readonly namespace: string;
  readonly revision: string;
  /** `X-Request-Id`, as in the access log. */
  readonly requestId: string;
  /** The request, also with `invoke: cloudevent`. */
  readonly request: Request;
  /** When `timeout` ends the call, in milliseconds since 1970. */
  readonly deadline: number;
  /** Aborted at the deadline, or when the client disconnects. */
  readonly signal: AbortSignal;
  /** Keeps the worker for work that goes on after the response, until the deadline. */
  readonly waitUntil: (work: Promise<unknown>) => void;
}

/** The first argument of a function with `invoke: cloudevent`. */
export interface CloudEvent<Data = unknown> {
  readonly [attribute: string]: unknown;
  readonly specversion: string;
  readonly id: string;
  readonly source: string;
  readonly type: string;
  /** A JSON value, text or bytes, depending on `datacontenttype`. */
  readonly data?: Data;
}
