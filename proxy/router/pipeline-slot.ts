// A stable reference from a path to its pipeline. The runtime swaps `current` when the pipeline changes, so rules need
// no rebuild.

export interface PipelineSlot<T = unknown> {
  /** Name of the pipeline's unit. */
  readonly name: string;
  /** Null if the pipeline has not been built. Its paths then answer 503. */
  current: T | null;
}
