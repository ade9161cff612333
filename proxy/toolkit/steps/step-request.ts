// Puts together the request of one call. The request starts empty, so that no cookie or token of the client reaches a
// server unless the step names it.

import type { StepRequest } from '#proxy/common/contract/units/flow.ts';
import { isElsewhere, sourceId } from '#proxy/common/primitives/schema/sourced-text.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import type { PipelineRequest } from '#proxy/pipeline/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { credentialText } from '#proxy/toolkit/credentials/credential-text.ts';
import { keyedHeadersOf } from './cache-key.ts';
import { escapeComponent, type PrintedRequest } from './request-template.ts';

/** The forwarding headers that the gateway has written, the request ID, and the trace context. */
const alwaysCopied = [
  'forwarded x-forwarded-for x-forwarded-proto x-forwarded-host x-forwarded-port x-request-id',
  'traceparent tracestate b3 x-b3-traceid x-b3-spanid x-b3-parentspanid x-b3-sampled x-b3-flags',
].flatMap((names) => names.split(' '));

type Pairs = PrintedRequest['headers'];

export class RequestAssembler {
  /** The values of `valueFrom`, by their place. The names and values of parameters are escaped. */
  readonly sourced: Readonly<Record<'headers' | 'query' | 'form', Pairs>>;
  private readonly method: string;
  private readonly contentType: string;
  /** In lower case. */
  private readonly copied: ReadonlySet<string>;
  /** The headers that caches add to their keys, in lower case. */
  private readonly keyed: readonly string[];
  private readonly copiesHost: boolean;

  /** `values` are in base64, by `sourceId`. Throws if a value is missing or is not one line of text. */
  constructor(request: StepRequest, values: Readonly<Record<string, string>> = {}) {
    const { method, headers = {}, copyHeaders = [], query, form } = request;
    this.method = method;
    this.contentType = form === undefined ? 'application/json' : 'application/x-www-form-urlencoded';
    const copied = new Set([...alwaysCopied, ...copyHeaders.map((name) => name.toLowerCase())]);
    this.copiesHost = copied.delete('host');
    this.copied = copied;
    this.keyed = keyedHeadersOf(request)
      .map((name) => name.toLowerCase())
      .toSorted();
    const resolve = (fields: StepRequest['query'], encode: (text: string) => string): Pairs =>
      Object.entries(fields ?? {}).flatMap(([name, field]) => {
        if (!isElsewhere(field)) return [];
        const id = sourceId(field.valueFrom);
        const value = (): string => fileText(Buffer.from(values[id] ?? '', 'base64'), id);
        return [[encode(name), encode(credentialText({ value }, field))] as const];
      });
    this.sourced = {
      headers: resolve(headers, (text) => Buffer.from(text).toString('latin1')),
      query: resolve(query, escapeComponent),
      form: resolve(form, escapeComponent),
    };
  }

  /** `client` is the client's request as earlier filters have left it. The result lacks all values of `valueFrom`. */
  assemble({ target, headers: printed, body }: PrintedRequest, client: PipelineRequest | undefined): PipelineRequest {
    const headers = new HeaderList();
    if (client !== undefined) {
      const { names, values } = client.headers;
      for (const [index, name] of names.entries())
        if (this.copied.has(name.toLowerCase())) headers.append(name, values[index] ?? '');
    }
    if (body !== null) headers.set('Content-Type', this.contentType);
    const authority = this.copiesHost ? (client?.authority ?? '') : '';
    // An earlier filter may have filled a copied header from another call's response. That header stays in cache keys.
    const inherited = client?.cacheKeyHeaders?.filter((name) => this.copied.has(name));
    const request: PipelineRequest = {
      method: this.method,
      target,
      authority,
      scheme: 'http',
      headers,
      body: body === null ? null : new BufferBody(body),
      tunnel: null,
      host: authority === '' ? 'ofPool' : 'own',
      cacheKeyHeaders: inherited === undefined ? this.keyed : [...this.keyed, ...inherited],
    };
    return withHeaders(request, printed);
  }

  /** A copy to send. Only the copy has the values of `valueFrom`, so that no template can read them from `.requests`. */
  toSend(request: PipelineRequest, printed: PrintedRequest): PipelineRequest {
    const { target, body } = this.withParameters(printed);
    const copy = { ...request, target, headers: request.headers.clone(), body: body && new BufferBody(body) };
    return withHeaders(copy, this.sourced.headers);
  }

  /** Adds the parameters with a `valueFrom`. `mask` replaces their values. */
  withParameters({ target, body }: PrintedRequest, mask?: string): Pick<PrintedRequest, 'target' | 'body'> {
    const full = { target, body };
    for (const [name, value] of this.sourced.query)
      full.target += `${full.target.includes('?') ? '&' : '?'}${name}=${mask ?? value}`;
    if (this.sourced.form.length > 0) {
      const pairs = this.sourced.form.map(([name, value]) => `${name}=${mask ?? value}`);
      full.body = Buffer.from([body?.toString(), ...pairs].filter(Boolean).join('&'));
    }
    return full;
  }
}

function withHeaders(request: PipelineRequest, headers: Pairs): PipelineRequest {
  for (const [name, value] of headers) {
    if (name.toLowerCase() !== 'host') request.headers.set(name, value);
    else if (value !== '') Object.assign(request, { authority: value, host: 'own' });
  }
  return request;
}
