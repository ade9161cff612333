// Starts what the Gateway API needs in a cluster: its status writer, the check of the CRDs' version, and the Services of
// Gateways with their own addresses.

import { systemClock } from '#proxy/common/process/clock.ts';
import type { Sample } from '#proxy/common/process/metrics/metrics.ts';
import { gatewayFactsIn } from './compile/facts.ts';
import { adoptedController } from './compile/options.ts';
import { watchCrdVersion } from './crd-version.ts';
import { gatewayWriter } from '#operator/dialects/gateway-api/status/writer.ts';
import type { Running, StartContext } from '#operator/extension.ts';
import { stateOf } from './services/port-ledger.ts';
import { GatewayServices } from './services/services.ts';
import type { ApiClient } from '#operator/kubernetes/client/client.ts';

export async function startGateways(context: StartContext, client: ApiClient): Promise<Running> {
  const { settings, compiling, leadership, store, log, run, signal } = context;
  if (settings.gatewayApi) run.use(await watchCrdVersion({ client, clock: systemClock, store, log, signal }));
  const { gatewayServices: options, ingressController: controllerName, podNamespace: namespace, release } = settings;
  const names = { controllerName, adoptedController: adoptedController(compiling.gateways) };
  if (options === null) return { writer: (deps) => gatewayWriter(deps, names) };
  const shared = { client, leadership, log, clock: systemClock, random: Math.random };
  const controllers = [controllerName, names.adoptedController];
  const services = run.use(new GatewayServices({ ...shared, options, namespace, release, controllers }));
  return {
    writer: (deps) => gatewayWriter(deps, { ...names, ownAddresses: services }),
    compiled(delta) {
      const facts = gatewayFactsIn(delta);
      if (facts.size > 0) services.take(facts);
    },
    open({ metrics }) {
      metrics.gauge(
        {
          name: 'easegress_operator_gateway_ports',
          help: 'Ports on the proxies that Gateways hold or have just freed.',
        },
        () => {
          const states = [...services.ledger.values()].map((holding) => stateOf(holding, client.serverClock.now()));
          return ['held', 'quarantined'].map((state): Sample => [{ state }, states.filter((s) => s === state).length]);
        },
      );
    },
  };
}
