// What data threads, the main thread, the firewall's threads and the module (coraza/engine.go) say to each other.

export interface Verdict {
  readonly refusal?: {
    readonly rule: number;
    readonly action: string;
    readonly status: number;
    readonly location: string;
  };
  readonly matched: readonly number[];
  readonly hits: readonly Hit[];
  readonly score: number;
  readonly engineOff: boolean;
  readonly readsBody: boolean;
  readonly malformed: boolean;
  readonly tooManyValues: boolean;
}

export interface Hit {
  /** The rule's ID; 0 if the filter refused without a rule, as for a blocked address or an oversized body. */
  readonly rule: number;
  readonly message: string;
  readonly variables: readonly string[];
  /** The matched value, or the rule's `logdata`. It can contain secrets from the request. */
  readonly data: string;
}

/** Each job brings its rules, so that a thread can forget them, or be replaced, at any time. */
export interface Job {
  readonly tenant: string;
  /** The ID of the filter. */
  readonly filter: string;
  readonly blocks: boolean;
  /** The statements as JSON, and a digest of them and `blocks`. */
  readonly rules: string;
  readonly digest: string;
  /** From encodeRequest(). Without it, the rules are only loaded. */
  readonly request?: Uint8Array;
}

export interface JobResult {
  readonly verdict?: Verdict | undefined;
  /** How long a thread of the firewall has worked on the job. */
  readonly engineMs?: number;
  /** Why there is no verdict. */
  readonly error?: string | undefined;
  /** The rules that the engine has refused, each with its line. */
  readonly faults?: readonly string[];
}

export interface JobMessage {
  readonly job: Job;
  /** The BroadcastChannel that gets `[id, result]`. */
  readonly channel: string;
  readonly id: number;
}

/** The strings are Latin-1, with one character for each byte of the request. */
export interface InspectedRequest {
  readonly client: string;
  readonly host: string;
  readonly port: number;
  readonly method: string;
  readonly target: string;
  readonly protocol: string;
  /** Names and values in turn. */
  readonly headers: readonly string[];
  readonly body: Uint8Array;
}

export function encodeRequest({
  client,
  host,
  port,
  method,
  target,
  protocol,
  headers,
  body,
}: InspectedRequest): Buffer {
  return encodeFields([client, host, String(port), method, target, protocol, body, ...headers]);
}

export function encodeFields(fields: readonly (string | Uint8Array)[]): Buffer {
  // A pooled buffer would make `postMessage` copy Node's whole pool to the other thread.
  const message = Buffer.allocUnsafeSlow(fields.reduce((sum, field) => sum + 4 + field.length, 0));
  let at = 0;
  for (const field of fields) {
    at = message.writeUInt32LE(field.length, at);
    if (typeof field === 'string') message.write(field, at, 'latin1');
    else message.set(field, at);
    at += field.length;
  }
  return message;
}
