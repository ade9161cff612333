// Sends a filter's own calls for an identity provider's public origin to the provider's Service in the cluster, because
// Pods often cannot reach the public name. The calls keep the public Host, so the provider names the same issuer.

import { allowAll } from '#proxy/common/primitives/net/connect-policy.ts';
import { Outbound, type OutboundAnswer, type OutboundCall } from '#proxy/common/process/outbound.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { BufferBody, readWhole } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { currentVersionOf, type Upstream, type UpstreamRequest } from '#proxy/upstream/upstream.ts';

/** As for direct calls. Key sets and tokens are a few KB. */
const maxBodyBytes = 1024 * 1024;

export type ProviderCalls = Pick<Outbound, 'ask' | 'fetch' | 'read'>;

/** `path` is the place of the field `service` in the spec. Without that field, all calls go to their URLs. */
export function providerCalls(scope: FilterScope, path: string, publicUrl: string): ProviderCalls {
  return scope.hasUpstream(path) ? new ServiceCalls(scope, path, new URL(publicUrl).origin) : scope.outbound;
}

/** The base class never connects by itself: its `fetch` and `read` use `ask`, which is replaced here. */
class ServiceCalls extends Outbound {
  private readonly direct: Outbound;
  private readonly upstream: Upstream;
  private readonly origin: string;

  constructor(scope: FilterScope, path: string, origin: string) {
    super(allowAll);
    this.direct = scope.outbound;
    // The name of this pool includes its Service (provider-service-schema.ts), so no version of it leads elsewhere.
    this.upstream = currentVersionOf(scope.upstream(path));
    this.origin = origin;
  }

  override async ask(call: OutboundCall): Promise<OutboundAnswer> {
    const url = new URL(call.url);
    if (url.origin !== this.origin) return this.direct.ask(call);
    await this.upstreamExists(call.signal);
    call.signal.throwIfAborted();
    const { promise, resolve, reject } = Promise.withResolvers<OutboundAnswer>();
    const fail = (error: ProxyError): void => reject(new Error(`the Service of \`service\` failed: ${error.message}`));
    const sent = this.upstream.send(requestOf(url, call), {
      inform() {},
      head({ status, headers }, body) {
        const type = headers.get('content-type') ?? '';
        readWhole(body ?? new BufferBody([]), maxBodyBytes, (error, data) =>
          error === null ? resolve({ status, type, body: data.toString() }) : fail(error),
        );
      },
      error: fail,
    });
    const abort = (): void => {
      const error = new ProxyError('UpstreamTimeout', 'the request timed out');
      fail(error);
      sent.cancel(error);
    };
    call.signal.addEventListener('abort', abort);
    return promise.finally(() => call.signal.removeEventListener('abort', abort));
  }

  /** A filter begins its first fetch while it is built, and the upstream of the same change is only installed after that. */
  private async upstreamExists(signal: AbortSignal): Promise<void> {
    const { upstream } = this;
    if (upstream.content !== undefined || upstream.watch === undefined || signal.aborted) return;
    const { promise, resolve } = Promise.withResolvers<void>();
    const stop = upstream.watch(resolve);
    signal.addEventListener('abort', () => resolve(), { once: true });
    await promise.finally(stop);
  }
}

function requestOf(url: URL, { body, headers: own = {} }: OutboundCall): UpstreamRequest {
  const scheme = url.protocol === 'https:' ? 'https' : 'http';
  const headers = HeaderList.of(['Accept', 'application/json'], ['User-Agent', 'easegress']);
  for (const [name, value] of Object.entries(own)) headers.set(name, value);
  headers.set('Accept-Encoding', 'identity');
  // A provider that is called without TLS builds its URLs from this header.
  headers.set('X-Forwarded-Proto', scheme);
  return {
    method: body === undefined ? 'GET' : 'POST',
    scheme,
    authority: url.host,
    target: url.pathname + url.search,
    headers,
    body: body === undefined ? null : new BufferBody(Buffer.from(body)),
    tunnel: null,
  };
}
