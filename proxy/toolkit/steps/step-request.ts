// Puts together the request of one call. The request starts empty, so that no cookie or token of the client reaches a
// server unless the step names it.

import type { StepRequest } from '#proxy/common/contract/units/flow.ts';
import { sourceId } from '#proxy/common/primitives/schema/sourced-text.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { credentialText } from '#proxy/toolkit/credentials/credential-text.ts';
import type { PrintedRequest } from './request-template.ts';

/** The forwarding headers that the gateway has written, the request ID, and the trace context. */
const alwaysCopied = [
  'forwarded x-forwarded-for x-forwarded-proto x-forwarded-host x-forwarded-port x-request-id',
  'traceparent tracestate b3 x-b3-traceid x-b3-spanid x-b3-parentspanid x-b3-sampled x-b3-flags',
].flatMap((names) => names.split(' '));

export class RequestAssembler {
  /** The headers with a `valueFrom`, and their values. */
  readonly sourced: readonly (readonly [name: string, value: string])[];
  private readonly method: string;
  /** In lower case. */
  private readonly copied: ReadonlySet<string>;
  private readonly copiesHost: boolean;

  /** `values` are in base64, by `sourceId`. Throws if a value is missing or is not one line of text. */
  constructor({ method, headers = {}, copyHeaders = [] }: StepRequest, values: Readonly<Record<string, string>> = {}) {
    this.method = method;
    const copied = new Set([...alwaysCopied, ...copyHeaders.map((name) => name.toLowerCase())]);
    this.copiesHost = copied.delete('host');
    this.copied = copied;
    this.sourced = Object.entries(headers).flatMap(([name, field]) => {
      if (typeof field === 'string') return [];
      const bytes = (): Buffer => Buffer.from(values[sourceId(field.valueFrom)] ?? '', 'base64');
      return [[name, Buffer.from(credentialText({ bytes }, field)).toString('latin1')] as const];
    });
  }

  /** `client` is the client's request as earlier filters have left it. The result lacks the `sourced` headers. */
  assemble({ target, headers: printed, body }: PrintedRequest, client: PipelineRequest | undefined): PipelineRequest {
    const headers = new HeaderList();
    if (client !== undefined) {
      const { names, values } = client.headers;
      for (const [index, name] of names.entries())
        if (this.copied.has(name.toLowerCase())) headers.append(name, values[index] ?? '');
    }
    if (body !== null) headers.set('Content-Type', 'application/json');
    const authority = this.copiesHost ? (client?.authority ?? '') : '';
    const request: PipelineRequest = {
      method: this.method,
      target,
      authority,
      scheme: 'http',
      headers,
      body: body === null ? null : new BufferBody(body),
      tunnel: null,
      host: authority === '' ? 'ofPool' : 'own',
    };
    return withHeaders(request, printed);
  }

  /** A copy to send. Only the copy has the `sourced` headers, so that no template can read them from `.requests`. */
  toSend(request: PipelineRequest): PipelineRequest {
    const body = request.body instanceof BufferBody ? request.body.copy() : null;
    return withHeaders({ ...request, headers: request.headers.clone(), body }, this.sourced);
  }
}

function withHeaders(request: PipelineRequest, headers: PrintedRequest['headers']): PipelineRequest {
  for (const [name, value] of headers) {
    if (name.toLowerCase() !== 'host') request.headers.set(name, value);
    else if (value !== '') Object.assign(request, { authority: value, host: 'own' });
  }
  return request;
}
