// Records what ran for one request: each pipeline's nodes in order, with result and duration. It is built while the
// flow runs and read once by the access log. It costs one object per pipeline and one per node.

/** How a step has succeeded without a call. The step returns this word, and the flow treats it as the empty result. */
export type Shortcut = 'skipped' | 'reused';

export interface TraceStep {
  /** The node's name: its alias, or else the filter's name. */
  readonly node: string;
  readonly result: string;
  readonly durationMs: number;
  readonly place?: NodePlace | undefined;
  shortcut?: Shortcut;
}

/** Describes a node that runs outside the namespace DEFAULT, or that shares its name with another node. */
export interface NodePlace {
  /** Unique in its pipeline. The statistics count the node under this name. */
  readonly id: string;
  readonly namespace: string;
  /** The template of a step's path; `` for other nodes. */
  readonly template: string;
  /** The node calls a server for its own namespace, so its result is not the result of the request. */
  readonly isCall: boolean;
}

export interface PipelineTrace {
  readonly pipeline: string;
  /** Name of its unit. */
  readonly unit: string;
  /** The name under which the pipeline is counted. Absent = `unit`. */
  readonly identity?: string | undefined;
  readonly steps: TraceStep[];
  /** On the pipeline clock. Only set if the request's spans may be exported. */
  startedAt?: number;
}
