// The trace of one request in progress: its IDs, the sampling decision, and the upstream attempts. It builds no spans.
// They are created from the record when the request ends, and only if the trace is kept.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { Attempt, RequestTrace } from '#proxy/pipeline/request-trace.ts';
import type { CompiledPath } from '#proxy/router/rule.ts';
import { newSpanId, newTraceparent, spanIdIn, traceIdIn } from './ids.ts';
import type { Policy } from './policy.ts';
import { addFormats, formatBits, formatsIn, formatsNaming, removeFormats, takeIncoming } from './propagation.ts';

export const maxAttemptSpans = 64;
const w3c = formatBits['trace-context'];

export class TracedRequest implements RequestTrace {
  readonly policy: Policy;
  readonly path: CompiledPath | null;
  readonly traceId: string;
  readonly spanId: string;
  /** `` if the trace starts here. */
  readonly parentId: string;
  /** The initial sampling decision, which is propagated to servers. */
  readonly isSampled: boolean;
  readonly isDebug: boolean;
  readonly isRandom: boolean;
  readonly mayBeKept: boolean;
  attempts: Attempt[] | null = null;
  private readonly headers: HeaderList;
  /** The configured formats plus those that the client used, so that no header still names the client's span. */
  private readonly formats: number;

  /** Changes the client's headers immediately, so that filters see and forward the gateway's span. */
  constructor(policy: Policy, path: CompiledPath | null, headers: HeaderList) {
    const isTrusted = path?.tracing?.trustIncoming ?? policy.trustIncoming;
    const present = policy.formats === 0 && isTrusted ? 0 : formatsIn(headers);
    const incoming = present !== 0 && isTrusted ? takeIncoming(headers, present, policy.preferredFormat) : null;
    this.policy = policy;
    this.path = path;
    this.headers = headers;
    this.formats = policy.formats | present;
    this.parentId = incoming?.parentId ?? '';
    const decision = policy.ignoresParent ? null : (incoming?.sampled ?? Math.random() < policy.sampleRate);
    const fresh = newTraceparent(decision ?? true);
    this.traceId = incoming === null || incoming.traceId === '' ? traceIdIn(fresh) : incoming.traceId;
    this.spanId = spanIdIn(fresh);
    this.isSampled = decision ?? isInSample(this.traceId, policy.sampleRate);
    this.isDebug = incoming?.debug === true && this.isSampled;
    this.isRandom = incoming?.random === true;
    this.mayBeKept = this.isSampled || policy.keepFailed || policy.keepSlowerThan !== Number.POSITIVE_INFINITY;
    if (present !== 0) {
      removeFormats(headers, present);
      if (!isTrusted) headers.delete('tracestate');
    }
    const isUsual = incoming === null && !this.isSampled && this.formats === w3c;
    if (isUsual) headers.appendValid('traceparent', fresh);
    else addFormats(headers, this.formats, this, this.spanId);
  }

  /** Headers that a filter has removed from the client's request, or has set to another trace, are left unchanged. */
  passOn(headers: HeaderList): string {
    const isClients = headers === this.headers;
    if (isClients && !this.isSampled) return '';
    const spanId = this.isSampled ? newSpanId() : '';
    const formats = isClients || formatsIn(headers) !== 0 ? formatsNaming(headers, this.traceId) : this.formats;
    removeFormats(headers, formats);
    addFormats(headers, formats, this, spanId === '' ? this.spanId : spanId);
    return spanId;
  }

  attempted(attempt: Attempt): void {
    this.attempts ??= [];
    if (this.attempts.length < maxAttemptSpans) this.attempts.push(attempt);
  }
}

/** All proxies decide alike on a trace. Trace Context makes the last 14 digits random, of which a double holds 13. */
function isInSample(traceId: string, rate: number): boolean {
  return Number.parseInt(traceId.slice(-14, -1), 16) / 2 ** 52 >= 1 - rate;
}
