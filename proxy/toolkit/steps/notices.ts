// Tells `easegress test` and `easegress run --show-steps` what each call of a step has sent and received.

import { channel } from 'node:diagnostics_channel';
import { unescape } from 'node:querystring';
import { stepChannel, type StepMessage, type StepNotice } from '#proxy/common/contract/reports/steps.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { maxWholeBody, wholeResponse } from '#proxy/pipeline/bodies/whole-body.ts';
import { type Context, defaultNamespace } from '#proxy/pipeline/context.ts';
import type { PipelineRequest, PipelineResponse } from '#proxy/pipeline/filter.ts';
import type { Shortcut } from '#proxy/pipeline/trace.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { Fault } from '#proxy/toolkit/template/errors.ts';
import type { OnOutcome } from './call.ts';
import { jsonTextOf } from './combining.ts';
import type { PrintedRequest } from './request-template.ts';
import type { RequestAssembler } from './step-request.ts';

const notices = channel(stepChannel);

export function isObserved(): boolean {
  return notices.hasSubscribers;
}

interface ObservedCall {
  readonly sent: PipelineRequest;
  readonly printed: PrintedRequest;
  /** The item of a loop. */
  readonly index: number | undefined;
}

export class StepNotices {
  private readonly names: Pick<StepNotice, 'pipeline' | 'step'>;
  private readonly assembler: RequestAssembler;
  private readonly now: () => number;

  constructor(names: Pick<StepNotice, 'pipeline' | 'step'>, assembler: RequestAssembler, now: () => number) {
    this.names = names;
    this.assembler = assembler;
    this.now = now;
  }

  /** Wraps `done`, so that a notice about the call is published before the step goes on. */
  observe(ctx: Context, { sent, printed, index }: ObservedCall, done: OnOutcome): OnOutcome {
    const startedAt = this.now();
    const { target, body } = this.assembler.withParameters(printed, '***');
    const request = shownMessage(`${sent.method} ${target}`, sent.headers, body?.toString() ?? '');
    const step = index === undefined ? this.names.step : `${this.names.step}, item ${index}`;
    return (outcome) => {
      const { result, error } = outcome;
      showResponse(error === null ? outcome.response : null, (response) => {
        this.publish(ctx, {
          step,
          request,
          response,
          result,
          error: error?.message ?? '',
          durationMs: this.now() - startedAt,
        });
        done(outcome);
      });
    };
  }

  /** Publishes a notice about a step that makes no call, and returns `result`. */
  withoutCall(ctx: Context, result: Shortcut | 'buildErr', error = ''): string {
    if (!isObserved()) return result;
    // The notice includes a reused response, so that `--show-steps` learns the token and can mask it in later calls.
    showResponse(result === 'reused' ? ctx.response : null, (response) =>
      this.publish(ctx, { step: this.names.step, request: null, response, result, error, durationMs: 0 }),
    );
    return result;
  }

  private publish(
    ctx: Context,
    call: Pick<StepNotice, 'step' | 'request' | 'response' | 'result' | 'error' | 'durationMs'>,
  ): void {
    const { method = '', headers = null } = ctx.requests.get(defaultNamespace) ?? {};
    const { sourced } = this.assembler;
    notices.publish({
      ...call,
      pipeline: this.names.pipeline,
      workflow: ctx.shared,
      client: shownMessage(`${method} ${rawPathOf(ctx.loggedTarget)}`, headers, ''),
      sourcedHeaders: sourced.headers.map(([name]) => name),
      sourcedValues: [...sourced.query, ...sourced.form].flatMap(([, value]) => [value, unescape(value)]),
    } satisfies StepNotice);
  }
}

function shownMessage(line: string, headers: HeaderList | null, body: string | null): StepMessage {
  return { line, headers: headers?.names.map((name, index) => [name, headers.values[index] ?? '']) ?? [], body };
}

/** Reads the body and puts it back, unless the body may be a stream, which must reach the client while it arrives. */
function showResponse(response: PipelineResponse | null, done: (shown: StepMessage | null) => void): void {
  if (response === null) return done(null);
  const { status, headers, body } = response;
  const show = (text: string | null): void => done(shownMessage(String(status), headers, text));
  const length = body?.length ?? 0;
  const isDocument = status >= 400 || /[/+](?:json|xml|html)\s*(?:;|$)/i.test(headers.get('content-type') ?? '');
  if (length > maxWholeBody || (length === -1 && !isDocument)) return show(null);
  wholeResponse(response, (error, data) => {
    let text = null;
    try {
      if (error === null) text = jsonTextOf(headers, data);
    } catch (thrown) {
      if (!(thrown instanceof Fault)) throw thrown;
    }
    show(text);
  });
}
