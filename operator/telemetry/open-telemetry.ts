// Loads OpenTelemetry's SDK only if the environment asks for an export. As in the proxy, an endpoint alone is not enough,
// because some clusters give one to every Pod.

import { collectorUrl } from '#proxy/common/contract/units/collector.ts';
import { proxyVariable, serverOfUrl } from '#proxy/common/primitives/net/proxy-variables.ts';
import { httpProxyFor, isBehindProxy, usesEnvProxy } from '#proxy/common/process/egress/route.ts';
import type { Telemetry, TelemetryDeps } from './sdk.ts';

export async function openTelemetry(deps: TelemetryDeps): Promise<Telemetry> {
  const { env, metrics, log } = deps;
  const valueOf = (name: string): string => env[`OTEL_${name}`]?.trim().toLowerCase() ?? '';
  const signals = {
    traces: !['', 'none'].includes(valueOf('TRACES_EXPORTER')),
    metrics: valueOf('METRICS_EXPORTER').includes('otlp'),
  };
  if (valueOf('SDK_DISABLED') === 'true') return { metrics };
  if (signals.traces || signals.metrics) {
    if (usesEnvProxy(env)) await routeExporters(env);
    return (await import('./sdk.ts')).startSdk(signals, deps);
  }
  if (valueOf('EXPORTER_OTLP_ENDPOINT') !== '')
    log.info({}, 'nothing is sent to the OTLP endpoint; set OTEL_TRACES_EXPORTER or OTEL_METRICS_EXPORTER to otlp');
  return { metrics };
}

/**
 * The SDK's exporters read the proxy variables themselves, but would also send calls to Services through the HTTP proxy,
 * and the gRPC exporter ignores names in upper case. So this function writes the gateway's choice for each endpoint into
 * the lower-case variables.
 */
async function routeExporters(env: NodeJS.ProcessEnv): Promise<void> {
  for (const signal of ['TRACES', 'METRICS']) {
    const endpoint = env[`OTEL_EXPORTER_OTLP_${signal}_ENDPOINT`] || env['OTEL_EXPORTER_OTLP_ENDPOINT'] || '';
    const to = serverOfUrl(new URL(collectorUrl(endpoint) ?? 'http://localhost'));
    const proxy = httpProxyFor(to, env);
    if (proxy !== '' && (await isBehindProxy(to.host, () => true)))
      env['grpc_proxy'] = env[proxyVariable(to).toLowerCase()] = proxy;
    else env['no_proxy'] = [env['no_proxy'] || env['NO_PROXY'], to.host].filter(Boolean).join();
  }
}
