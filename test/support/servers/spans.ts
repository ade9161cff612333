// Flattens spans from OTLP JSON, and provides an in-process collector that receives them.

import { createServer, type IncomingHttpHeaders, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { listen } from '../ports.ts';

type Pairs = readonly {
  key: string;
  value: { stringValue?: string; doubleValue?: number; intValue?: string | number };
}[];

interface OtlpSpan {
  readonly traceId: string;
  readonly spanId: string;
  readonly parentSpanId?: string;
  readonly name: string;
  readonly kind: number;
  readonly startTimeUnixNano: string;
  readonly endTimeUnixNano: string;
  readonly status: { readonly code?: number };
}

export interface Span extends OtlpSpan {
  /** Includes the attributes of the resource. */
  readonly attributes: Readonly<Record<string, string | number>>;
}

interface Batch {
  readonly resourceSpans: readonly {
    readonly resource: { readonly attributes: Pairs };
    readonly scopeSpans: readonly { readonly spans: readonly (OtlpSpan & { readonly attributes?: Pairs })[] }[];
  }[];
}

export function spansIn(json: string): Span[] {
  return (JSON.parse(json) as Batch).resourceSpans.flatMap(({ resource, scopeSpans }) =>
    scopeSpans
      .flatMap(({ spans }) => spans)
      .map((span) => {
        const pairs = [...resource.attributes, ...(span.attributes ?? [])];
        const entries = pairs.map(
          ({ key, value }) => [key, value.stringValue ?? value.doubleValue ?? Number(value.intValue)] as const,
        );
        return { ...span, attributes: Object.fromEntries(entries) };
      }),
  );
}

export interface LocalServer extends Disposable {
  readonly port: number;
}

export async function serveLocally(listener: RequestListener): Promise<LocalServer> {
  const server = createServer(listener);
  await listen(server);
  return { port: (server.address() as AddressInfo).port, [Symbol.dispose]: () => server.close().closeAllConnections() };
}

export interface SpanSink extends LocalServer {
  readonly spans: readonly Span[];
  readonly headers: readonly IncomingHttpHeaders[];
}

export async function startSpanSink(): Promise<SpanSink> {
  const spans: Span[] = [];
  const headers: IncomingHttpHeaders[] = [];
  const server = await serveLocally((request, response) => {
    headers.push(request.headers);
    void text(request).then((json) => response.end(void spans.push(...spansIn(json))));
  });
  return { ...server, spans, headers };
}
