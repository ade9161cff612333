// Tells `easegress test` and `easegress run --show-steps` what each call of a step has sent and received.

import { channel } from 'node:diagnostics_channel';
import { stepChannel, type StepMessage, type StepNotice } from '#proxy/common/contract/reports/steps.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { maxWholeBody, wholeResponse } from '#proxy/pipeline/bodies/whole-body.ts';
import { type Context, defaultNamespace } from '#proxy/pipeline/context.ts';
import type { PipelineResponse } from '#proxy/pipeline/filter.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { Fault } from '#proxy/toolkit/template/errors.ts';
import { jsonTextOf } from './combining.ts';

const notices = channel(stepChannel);

export function isObserved(): boolean {
  return notices.hasSubscribers;
}

export function publishNotice(ctx: Context, notice: Omit<StepNotice, 'workflow' | 'client'>): void {
  const { method = '', headers = null } = ctx.requests.get(defaultNamespace) ?? {};
  const client = shownMessage(`${method} ${rawPathOf(ctx.loggedTarget)}`, headers, '');
  notices.publish({ ...notice, workflow: ctx.shared, client } satisfies StepNotice);
}

export function shownMessage(line: string, headers: HeaderList | null, body: string | null): StepMessage {
  return { line, headers: headers?.names.map((name, index) => [name, headers.values[index] ?? '']) ?? [], body };
}

/** Reads the body and puts it back, unless the body may be a stream, which must reach the client while it arrives. */
export function showResponse(response: PipelineResponse, done: (shown: StepMessage) => void): void {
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
