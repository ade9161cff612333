// A route of the admin API, independent of the HTTP server.

export interface Call {
  readonly params: Readonly<Record<string, string | undefined>>;
  readonly query: Readonly<Record<string, string | undefined>>;
  /** The decoded body, regardless of its encoding and Content-Type. */
  readonly body: string;
  /** Aborts when the client disconnects. */
  readonly signal: AbortSignal;
}

export type Answer =
  /** JSON, or YAML if the client asks for it. */
  | { readonly value: unknown }
  | { readonly text: string | AsyncIterable<string>; readonly type?: string }
  /** 201. The name is the last segment of the `Location` header. */
  | {
      readonly created: string;
      readonly query?: Readonly<Record<string, string>>;
      readonly warnings?: readonly string[];
    }
  /** 200 without a body. Each warning becomes a `Warning` header. */
  | { readonly warnings: readonly string[] }
  /** 200 without a body. */
  | null;

export interface Route {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Relative to /apis/v2, with parameters as in `/objects/{name}`. */
  readonly path: string;
  /** It changes no file, so it does not wait for other writes. */
  readonly isConcurrent?: true;
  readonly handle: (call: Call) => Answer | Promise<Answer>;
}

export function route(method: Route['method'], path: string, handle: Route['handle']): Route {
  return { method, path, handle };
}
