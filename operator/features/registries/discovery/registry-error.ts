/** The reason of the condition `Ready`. */
export type FailureReason = 'Unreachable' | 'Unauthorized' | 'TLSFailed' | 'BadResponse' | 'AddressRefused' | 'TooMany';

/** The message appears in status and logs, so it has no credentials and no response bodies. */
export class RegistryError extends Error {
  readonly reason: FailureReason;

  constructor(reason: FailureReason, message: string, options?: ErrorOptions) {
    super(message, options);
    this.reason = reason;
  }
}

/** A response exceeds the limit. A driver may be able to request less. */
export class TooLargeError extends RegistryError {
  constructor() {
    super('BadResponse', 'the response is larger than 64 MiB');
  }
}
