// What the steps of a workflow have sent and received. The notices hold bodies and credentials, so they never leave the
// process: `easegress test` and `easegress run --show-steps` subscribe to them in the thread that serves the requests,
// and hide the credentials. Without a subscriber, no notice is made.

/** The name of the diagnostics channel. */
export const stepChannel = 'easegress:steps';

export interface StepMessage {
  /** The method and target of a request, or the status of a response. */
  readonly line: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  /** Null for a stream, which the step does not read. */
  readonly body: string | null;
}

/** One call of a step, or a step that has made no call: it was skipped, has reused a response, or could not be built. */
export interface StepNotice {
  /** The same object for all notices of one request. */
  readonly workflow: object;
  /** The client's request, without its query and body. */
  readonly client: StepMessage;
  readonly pipeline: string;
  /** The step's name and namespace, and the index of a loop's item. */
  readonly step: string;
  readonly request: StepMessage | null;
  /** The headers of `request` whose values come from a `valueFrom`. */
  readonly sourcedHeaders: readonly string[];
  /** The values of the parameters with a `valueFrom`. `request` lacks them, but a server may echo them. */
  readonly sourcedValues?: readonly string[];
  /** Null if no server has responded. */
  readonly response: StepMessage | null;
  readonly result: string;
  /** Why there is no response; otherwise ``. */
  readonly error: string;
  readonly durationMs: number;
}
