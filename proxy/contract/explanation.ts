// A question about a request that nobody sends, and the answer: who would serve it and why. Asked at a proxy (its page
// /debug/explain) and at the command line (`easegress explain`), answered by one function of the proxy.

export interface Question {
  readonly method: string;
  /** Host, with the port when one was named. */
  readonly authority: string;
  /** Path and query. */
  readonly target: string;
  /** As the client speaks; TLS itself is not judged. */
  readonly scheme: 'http' | 'https';
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** Of the client. */
  readonly ip: string;
}

export interface ExplainedUpstream {
  readonly name: string;
  /** As the access log calls it; it tells a candidate pool from the main one. */
  readonly title: string;
  /** URLs that the pool states. */
  readonly servers: readonly string[];
  /** Unit of live addresses; null = there is none. */
  readonly endpoints: string | null;
  /** Those that are ready, or terminating while nothing else is there, each with what is to be said of it. */
  readonly addresses: readonly string[];
  /** False = there is nobody to ask, so it answers 503. */
  readonly usable: boolean;
}

export interface ExplainedPipeline {
  readonly name: string;
  /** `name (Kind)`, in order. */
  readonly flow: readonly string[];
  readonly upstreams: readonly ExplainedUpstream[];
}

export interface ExplainedCertificate {
  /** Its unit; null = one that the proxy made, since the port has none. */
  readonly name: string | null;
  /** It is for the host that was asked. */
  readonly fits: boolean;
}

export interface Explanation {
  /** One sentence. */
  readonly answer: string;
  /** What the client gets from the gateway itself; null = what the pipeline says. */
  readonly status: number | null;
  readonly listener: string | null;
  readonly owner: string | null;
  /** What clients of the host get; null where no TLS is spoken, or nobody has the host. */
  readonly certificate: ExplainedCertificate | null;
  /** The objects that the owner came from. */
  readonly origins: readonly string[];
  readonly rule: string | null;
  /** Position of the path in its rule. */
  readonly path: number | null;
  /** The route's, with those that a GlobalFilter puts before and after it. */
  readonly pipeline: ExplainedPipeline | null;
  readonly before: string | null;
  readonly after: string | null;
  /** What upstream would be asked for. */
  readonly target: string | null;
  /** The owner's paths up to the one that takes the request, each with its verdict. */
  readonly considered: readonly string[];
  /** Who claims the host as well. */
  readonly others: readonly string[];
}

/** The pipelines and upstreams whose live states concern the request. */
export function unitsOnPath({ before, pipeline, after }: Explanation): string[] {
  if (pipeline === null) return [];
  return [before, pipeline.name, after, ...pipeline.upstreams.map(({ name }) => name)].filter((name) => name !== null);
}
