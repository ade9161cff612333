/** The rest of the change waits while a filter is prepared. */
export const maxPreparationMs = 10_000;

export class PreparationTimeout extends Error {
  constructor() {
    super(`the filter was not ready within ${maxPreparationMs / 1000} s`);
  }
}

/** The unit cannot be built. `path` locates the fault in its content. */
export class PipelineBuildError extends Error {
  readonly path: string;
  /** True if the content may come from a newer operator and use a feature that this proxy lacks. */
  readonly unsupported: boolean;
  /** A filter was not ready in time, so another attempt may succeed. */
  readonly isLate: boolean;

  constructor(
    path: string,
    message: string,
    options: { unsupported?: boolean; isLate?: boolean; cause?: unknown } = {},
  ) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.name = 'PipelineBuildError';
    this.path = path;
    this.unsupported = options.unsupported ?? false;
    this.isLate = options.isLate ?? false;
  }
}
