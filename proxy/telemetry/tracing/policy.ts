// Resolves the tracing settings of an owner: its own, then the proxy's, then the defaults.

import {
  type ProxyTracing,
  proxyBatchLimits,
  type SpanCollector,
  type TracingContent,
  usualBatchLimits,
} from '#proxy/common/contract/units/tracing.ts';
import type { BatchLimits } from '#proxy/telemetry/otlp/export-queue.ts';
import { build } from '#proxy/common/process/build.ts';
import { formatBits } from './propagation.ts';

export interface Destination {
  /** Equal for destinations that can share a queue. */
  readonly key: string;
  readonly collector: SpanCollector;
  readonly limits: BatchLimits;
  /** True if it comes from the proxy's flags rather than from an object. */
  readonly isOfProxy: boolean;
}

/** The producer of spans, as collectors see it. */
export interface Service {
  readonly name: string;
  readonly attributes: Readonly<Record<string, string>>;
  readonly spanLimits: TracingContent['spanLimits'];
}

export interface Policy {
  readonly service: Service;
  readonly destinations: readonly Destination[];
  readonly sampleRate: number;
  readonly ignoresParent: boolean;
  /** The header formats in which servers get the trace, as bit flags from `formatBits`. */
  readonly formats: number;
  /** The flag of the format that is read if a request carries its trace in several. */
  readonly preferredFormat: number;
  readonly trustIncoming: boolean;
  /** Milliseconds; infinite if no request is kept for being slow. */
  readonly keepSlowerThan: number;
  readonly keepFailed: boolean;
}

export function policyOf(own: TracingContent, proxy: ProxyTracing): Policy {
  const configured = { ...proxy, ...own };
  const isOfProxy = own.collectors === undefined;
  const { collectors = [], batchLimits: limits = isOfProxy ? proxyBatchLimits : usualBatchLimits } = isOfProxy
    ? proxy
    : own;
  const { serviceName = 'easegress', keepSlowerThan = 0 } = configured;
  const { headerFormats = ['trace-context'] } = proxy;
  const bits = (own.headerFormat === undefined ? headerFormats : [own.headerFormat]).map((name) => formatBits[name]);
  return {
    service: {
      name: serviceName,
      attributes: {
        'service.version': build,
        'service.instance.id': proxy.instance,
        ...(isOfProxy ? proxy.attributes : {}),
        ...own.attributes,
      },
      spanLimits: own.spanLimits,
    },
    destinations: collectors.map((collector) => {
      return { key: JSON.stringify([collector, limits, isOfProxy]), collector, limits, isOfProxy };
    }),
    sampleRate: (isOfProxy ? configured : own).sampleRate ?? 1,
    ignoresParent: isOfProxy && proxy.ignoresParent === true,
    formats: bits.reduce((sum, bit) => sum | bit, 0),
    preferredFormat: bits.at(-1) ?? 0,
    trustIncoming: configured.trustIncoming ?? true,
    keepSlowerThan: keepSlowerThan === 0 ? Number.POSITIVE_INFINITY : keepSlowerThan,
    keepFailed: configured.keepFailed ?? false,
  };
}
