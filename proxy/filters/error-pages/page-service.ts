// Fetches an error page from a Service. The request has the headers that ingress-nginx sends to its default backend, so
// that such a backend works unchanged. The client's cookies, credentials, query and body are not sent.

import type { FailedRequest, FilterScope } from '#proxy/pipeline/filter.ts';
import { readWhole } from '#proxy/protocols/exchange/body.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { PoolHandle, UpstreamCall, UpstreamRequest } from '#proxy/upstream/upstream.ts';
import { maxPageBytes, pageTimeoutMs } from './schema.ts';

export interface RenderedPage {
  readonly data: Buffer;
  readonly contentType: string;
}

export class PageService {
  private readonly upstream: PoolHandle;
  private readonly path: string;
  private readonly scope: FilterScope;
  private readonly warn: (error: unknown) => void;

  constructor(upstream: PoolHandle, path: string, scope: FilterScope) {
    this.upstream = upstream;
    this.path = path;
    this.scope = scope;
    this.warn = scope.trouble(upstream.name, 'cannot fetch an error page');
  }

  /** Calls `done` once, possibly before this method returns. The page is null if the Service has failed. */
  fetch(request: FailedRequest, status: number, done: (page: RenderedPage | null) => void): void {
    let call: UpstreamCall | null = null;
    let isDone = false;
    const finish = (outcome: RenderedPage | ProxyError): void => {
      if (isDone) return;
      isDone = true;
      stopTimer();
      if (!(outcome instanceof ProxyError)) return done(outcome);
      call?.cancel(outcome);
      this.scope.count('service_failed');
      this.warn(outcome);
      done(null);
    };
    // The timeout of a pool ends with the response head, so this timer is needed to cover the body too.
    const stopTimer = this.scope.timer(pageTimeoutMs, () =>
      finish(new ProxyError('UpstreamTimeout', `no page within ${pageTimeoutMs} ms`)),
    );
    call = request.upstreamOf(this.upstream).send(this.requestFor(request, status), {
      inform() {},
      head({ status: received, headers }, body) {
        const refuse = (problem: string): void => {
          body?.cancel(null);
          finish(new ProxyError('FilterFailed', `the Service responds with ${problem}`));
        };
        // Servers of error pages respond either with 200 or with the status that they were asked about.
        if (received !== 200 && received !== status)
          return refuse(`status ${received} instead of 200 or ${status}; check \`path\` of the page`);
        if (body === null) return refuse('an empty page');
        if (headers.has('content-encoding')) return refuse('a compressed page; turn its compression off');
        const contentType = headers.get('content-type') ?? 'text/html';
        readWhole(body, maxPageBytes, (error, data) => finish(error ?? { data, contentType }));
      },
      error: finish,
    });
  }

  private requestFor({ authority, path, headers: sent, requestId }: FailedRequest, status: number): UpstreamRequest {
    const accept = sent.get('accept') ?? '';
    const fields = {
      'X-Code': String(status),
      'X-Format': accept,
      'X-Original-URI': path,
      'X-Request-ID': requestId,
      Accept: accept,
      // Without this header, a server may choose any encoding (RFC 9110 12.5.3).
      'Accept-Encoding': 'identity',
      'Accept-Language': sent.get('accept-language') ?? '',
    };
    const headers = HeaderList.of(...Object.entries(fields).filter(([, value]) => value !== ''));
    const target = this.path.replaceAll('${status}', String(status));
    return { method: 'GET', scheme: 'http', authority, target, headers, body: null, tunnel: null };
  }
}
