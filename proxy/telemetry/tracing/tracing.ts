// Tracing in a data thread. The request path calls it twice: when the route is known, and when the request is over.
//
//   begin: policy ─▶ read headers ─▶ decide ─▶ write headers          every traced request
//   end:   sampled, slow or failed? ─▶ facts of spans ─▶ queue        only those that are kept
//   later: batch ─▶ OpenTelemetry's encoder ─▶ collector

import type { ProxyTracing, TracingContent } from '#proxy/common/contract/units/tracing.ts';
import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import type { RequestRecord } from '#proxy/telemetry/metrics/record.ts';
import type { RouteMatch } from '#proxy/router/route-match.ts';
import { type Policy, policyOf } from './policy.ts';
import { type ExportDeps, SpanExports } from './span-exports.ts';
import { hasFailed, spansOf } from './spans.ts';
import { TracedRequest } from './traced-request.ts';

/** How long a stopping proxy waits for its collectors. */
const lastExportMs = 1000;
const noSettings: TracingContent = {};

export class Tracing {
  private readonly proxy: ProxyTracing;
  private readonly deps: ExportDeps;
  private readonly exports: SpanExports;
  /** For owners without settings; null if they are not traced. */
  private readonly usual: Policy | null;
  private readonly policies = new WeakMap<TracingContent, Policy | null>();

  constructor(proxy: ProxyTracing | undefined, deps: ExportDeps) {
    this.proxy = proxy ?? { tracesAll: false, instance: 'proxy' };
    this.deps = deps;
    this.exports = new SpanExports(deps);
    if (this.proxy.collectors !== undefined) this.exports.prepare();
    this.usual = this.proxy.tracesAll ? policyOf(noSettings, this.proxy) : null;
  }

  /** Null, with the headers unchanged, if the request is not traced. `match` is null for an unknown host. */
  begin(headers: HeaderList, match: Pick<RouteMatch, 'owner' | 'path'> | null): TracedRequest | null {
    const path = match?.path ?? null;
    const enabled = path?.tracing?.enabled;
    if (enabled === false) return null;
    const own = match?.owner?.content.tracing ?? (enabled === true ? noSettings : undefined);
    const policy = own === undefined ? this.usual : this.policyOf(own, match?.owner?.name);
    return policy === null ? null : new TracedRequest(policy, path, headers);
  }

  /** Also adds the trace to the record. */
  end(trace: TracedRequest, record: RequestRecord): void {
    record.traceId = trace.traceId;
    record.spanId = trace.spanId;
    const { policy } = trace;
    if (!trace.mayBeKept || !(trace.isSampled || isKept(policy, record))) return;
    const spans = spansOf(trace, record);
    for (const destination of policy.destinations) {
      if (this.exports.add(destination, spans, record.owner)) record.isSampled = true;
    }
  }

  close(): Promise<void> {
    return this.exports.close(lastExportMs);
  }

  private policyOf(own: TracingContent, owner: string | undefined): Policy | null {
    let policy = this.policies.get(own);
    if (policy !== undefined) return policy;
    policy = (own.collectors ?? this.proxy.collectors) === undefined ? null : policyOf(own, this.proxy);
    if (policy === null) {
      const remedy =
        'set `--tracing-endpoint` (chart: `proxy.tracing.endpoint`), or `tracing.exporter` in an HTTPServer';
      this.deps.log.warn({ unit: owner, remedy }, 'a route asks for tracing, but there is no collector');
    }
    this.policies.set(own, policy);
    return policy;
  }
}

/** A tunnel's duration says nothing about speed. */
function isKept({ keepFailed, keepSlowerThan }: Policy, record: RequestRecord): boolean {
  return (record.durationMs >= keepSlowerThan && record.status !== 101) || (keepFailed && hasFailed(record));
}
