// One provider of a running filter. It builds each request anew, so nothing that identifies a client reaches it.

import { headerBytes } from '#proxy/common/primitives/paths/request-path.ts';
import { redactedText } from '#proxy/common/primitives/schema/redact.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { credentialTexts } from '#proxy/toolkit/credentials/credential-text.ts';
import type { PoolHandle, UpstreamRequest } from '#proxy/upstream/upstream.ts';
import type { ProviderSpec } from '../fields.ts';
import type { Api } from '../formats/apis.ts';
import { baseUrlOf, type Format, formatsOf, providerHeaders, requestTarget } from './presets.ts';
import { type Quirks, quirksOf } from './quirks.ts';

const tracing = ['x-request-id', 'traceparent'];
const forwardedHeaders = {
  openai: ['openai-beta', ...tracing],
  anthropic: ['anthropic-version', 'anthropic-beta', ...tracing],
};

export class Provider {
  readonly spec: ProviderSpec;
  readonly upstream: PoolHandle;
  readonly url: URL;
  readonly formats: readonly Format[];
  private readonly key: string;
  private readonly headers: Readonly<Record<string, string>>;
  private readonly heads = new Map<Api, { readonly target: string; readonly headers: HeaderList }>();

  constructor(spec: ProviderSpec, index: number, scope: FilterScope) {
    this.spec = spec;
    this.upstream = scope.upstream(`providers[${index}]`);
    this.url = baseUrlOf(spec);
    this.formats = formatsOf(spec);
    this.headers = credentialTexts(scope, spec.headers ?? {});
    this.key = scope.value(spec.apiKey ?? '').trim();
    if (/[^ -~]/.test(this.key)) throw new Error(`\`apiKey\` of provider ${spec.name} must be one line of ASCII`);
  }

  quirks(model: string): Quirks {
    return quirksOf(this.spec.providerType, this.spec.service === undefined ? this.url.hostname : '', model);
  }

  request(api: Api, body: Buffer | Buffer[] | null, clientHeaders: HeaderList): UpstreamRequest {
    const head = this.heads.getOrInsertComputed(api, () => {
      const headers = HeaderList.of(['Content-Type', 'application/json'], ['User-Agent', 'easegress']);
      for (const [name, value] of providerHeaders({ ...this.spec, headers: this.headers }, api.format, this.key))
        headers.set(name, headerBytes(value));
      const base = this.url.pathname;
      const moved = api.format === 'anthropic' ? this.quirks('').anthropicPath : undefined;
      const target = moved?.[0].test(base) ? base.replace(...moved) + api.path : requestTarget(this.spec, api.path);
      return { target, headers };
    });
    const headers = head.headers.clone();
    for (const name of forwardedHeaders[api.format])
      if (clientHeaders.has(name)) headers.set(name, clientHeaders.joined(name));
    return {
      method: api.method,
      target: head.target,
      authority: this.url.host,
      scheme: 'http',
      headers,
      body: body && new BufferBody(body),
      tunnel: null,
    };
  }

  /** Some providers quote a key that they refuse. Short keys are placeholders, which would match ordinary words. */
  redactKey(text: string): string {
    return this.key.length < 8 ? text : text.replaceAll(this.key, redactedText);
  }
}
