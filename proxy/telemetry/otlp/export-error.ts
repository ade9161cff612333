/** A collector did not accept a batch. */
export class ExportError extends Error {
  /** Milliseconds until the batch may be sent again: 0 leaves it to the sender, null means never. */
  readonly retryAfter: number | null;

  constructor(message: string, retryAfter: number | null) {
    super(message);
    this.retryAfter = retryAfter;
  }
}
