// The ways in which a call can fail, each with its response, its metric, and its message for the log and live states.

import { ProxyError, prefixedDetail } from '#proxy/protocols/exchange/error.ts';
import type { Gate } from './gate.ts';
import type { FailureReason } from './metrics.ts';
import type { Revision } from './revision.ts';
import type { FunctionTrouble } from './failure-reporter.ts';

export interface Failure {
  readonly error: ProxyError;
  /** Null = not the fault of the function. */
  readonly reason: FailureReason | null;
  /** Null = nobody needs to act. */
  readonly trouble: FunctionTrouble | null;
  /** No instance has processed the request. */
  readonly isUnsent?: true;
  /** Seconds. */
  readonly retryAfter?: string;
}

interface Place {
  readonly gate: Gate;
  readonly revision: Revision;
}

export const failures = {
  stopped: ({ gate }: Pick<Place, 'gate'>): Failure => ({
    error: gate.error('NoEndpoint', `function ${gate.state.title} has \`state: stopped\``),
    reason: 'stopped',
    trouble: null,
    isUnsent: true,
    retryAfter: '30',
  }),

  removed: ({ gate }: Pick<Place, 'gate'>): Failure => ({
    error: gate.error('NoEndpoint', `function ${gate.state.title} was removed`),
    reason: 'stopped',
    trouble: null,
    isUnsent: true,
  }),

  lost: ({ gate, revision }: Place): Failure => ({
    error: gate.error(
      'NoEndpoint',
      `revision ${revision.name} does not exist; restore it, or replace it in \`traffic\` of function ${gate.state.title}`,
    ),
    reason: 'no_instance',
    trouble: 'unavailable',
    isUnsent: true,
    retryAfter: '30',
  }),

  queueFull({ gate, revision }: Place): Failure {
    const why = revision.isCold ? 'has no ready instance' : 'is at its `concurrency`';
    const detail = `${revision.name} ${why}, and the \`coldStart.queue\` of ${gate.spec.coldStart.queue} requests is full`;
    const error = gate.error('PoolFull', detail);
    return { error, reason: 'queue_full', trouble: 'overloaded', isUnsent: true, retryAfter: '1' };
  },

  waitedInVain({ gate, revision }: Place): Failure {
    const within = `within the \`coldStart.timeout\` of ${gate.spec.coldStart.timeout}`;
    const { name, refusal, isCold } = revision;
    const detail = isCold
      ? `no instance of ${name} was ready ${within}${refusal === '' ? '; see the conditions of the function' : ` (${refusal})`}`
      : `no instance of ${name} was free ${within}; raise \`concurrency\` or \`scale.max\``;
    const error = new ProxyError('UpstreamTimeout', detail);
    return isCold
      ? { error, reason: 'no_instance', trouble: 'unavailable', isUnsent: true }
      : { error, reason: 'busy', trouble: 'overloaded', isUnsent: true };
  },

  timeout: ({ gate, revision }: Place): Failure => ({
    error: new ProxyError(
      'UpstreamTimeout',
      `${revision.name} did not finish within its \`timeout\` of ${gate.spec.timeout}`,
    ),
    reason: 'timeout',
    trouble: 'timing out',
  }),

  idle: ({ gate, revision }: Place): Failure => ({
    error: new ProxyError(
      'UpstreamTimeout',
      `${revision.name} sent no data for its \`streamIdleTimeout\` of ${gate.spec.streamIdleTimeout}`,
    ),
    reason: 'timeout',
    trouble: 'timing out',
  }),

  broken({ revision }: Place, cause: ProxyError, endpoint: string): Failure {
    if (cause.source === 'downstream') return { error: cause, reason: null, trouble: null };
    const at = endpoint === '' ? '' : ` at ${endpoint}`;
    const detail = prefixedDetail(`the call of ${revision.name}${at} failed: `, cause.detail);
    const error = new ProxyError(cause.code, detail, { status: cause.status });
    return { error, reason: 'connection', trouble: 'failing' };
  },
} as const;

const ofRunners = new Map<string, readonly [FailureReason, FunctionTrouble, string]>([
  ['Threw', ['exception', 'failing', 'threw an error; see the log of the runner']],
  ['NoResponse', ['exception', 'failing', 'did not return a Response']],
  ['OutOfMemory', ['out_of_memory', 'failing', 'ran out of memory; raise `resources.limits.memory`']],
  ['WorkerEnded', ['connection', 'failing', 'lost its worker during a call; see the log of the runner']],
  ['LoadFailed', ['load_failed', 'unavailable', 'cannot be loaded; see the conditions of the function']],
  ['UnknownRevision', ['no_instance', 'unavailable', 'is not known to the runner']],
  ['Overloaded', ['queue_full', 'overloaded', 'has a full queue in the runner; raise `concurrency` or `scale.max`']],
]);

/** Interprets a runner's `failureHeader`. Returns null for client errors, such as an invalid event. */
export function runnerFailure(place: Place, name: string): Failure | null {
  if (name === 'Timeout') return failures.timeout(place);
  const known = ofRunners.get(name);
  if (known === undefined) return null;
  const [reason, trouble, text] = known;
  const error = place.gate.error('NoEndpoint', `${place.revision.name} ${text}`);
  return name === 'Overloaded' ? { error, reason, trouble, isUnsent: true } : { error, reason, trouble };
}
