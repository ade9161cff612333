// Sets up the Services of Gateways with addresses of their own, and their metric.

import { systemClock } from '#proxy/process/clock.ts';
import type { Sample } from '#proxy/process/metrics.ts';
import { stateOf } from '#operator/gateways/port-ledger.ts';
import { GatewayServices } from '#operator/gateways/services.ts';
import { ingressOptionsOf } from '#operator/settings/ingress.ts';
import type { OperatorSettings } from '#operator/settings/settings.ts';
import type { OperatorKit } from './kit.ts';

/** Undefined if the operator creates no Services. */
export function openGateways(settings: OperatorSettings, kit: OperatorKit): GatewayServices | undefined {
  const { client, leadership, metrics, log, run } = kit;
  const { gatewayServices: options, podNamespace: namespace, release } = settings;
  const { controller, adoptedController } = ingressOptionsOf(settings);
  const controllers = [controller, adoptedController];
  if (client === null || options === null) return undefined;
  const shared = { client, leadership, log, clock: systemClock, random: () => Math.random() };
  const services = run.use(new GatewayServices({ ...shared, options, namespace, release, controllers }));
  metrics.gauge(
    { name: 'easegress_operator_gateway_ports', help: 'Ports on the proxies that Gateways hold or have just freed.' },
    () => {
      const states = [...services.ledger.values()].map((holding) => stateOf(holding, client.serverClock.now()));
      return ['held', 'quarantined'].map((state): Sample => [{ state }, states.filter((s) => s === state).length]);
    },
  );
  return services;
}
