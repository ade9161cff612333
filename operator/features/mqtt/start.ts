// Opens the HTTP interface for MQTT in a cluster.

import { TokenSignIn } from '#operator/admin/console/access/token-sign-in.ts';
import type { OpenContext, StartContext } from '#operator/extension.ts';
import { openCluster } from '#operator/kubernetes/client/open-cluster.ts';
import type { Address } from '#proxy/common/primitives/net/address.ts';
import { startMqttServer } from './api/server.ts';

export async function openMqttApi(
  address: Address,
  context: StartContext,
  { control, metrics, run }: OpenContext,
): Promise<void> {
  const { settings, compiling, env, log } = context;
  const access = await openCluster(settings.kubeconfig, env, Date.now, settings.context);
  const signIn = run.use(new TokenSignIn(access, settings.podNamespace, compiling.kinds));
  const { store, questions } = control;
  const server = run.use(
    await startMqttServer({ address, signIn, store, questions, log }).catch((error: Error) => {
      throw new Error(
        `cannot open the HTTP interface for MQTT (${error.message}); set another address with --mqtt-api`,
        {
          cause: error,
        },
      );
    }),
  );
  metrics.counter(
    { name: 'easegress_mqtt_api_responses_total', help: 'Responses of the HTTP interface for MQTT, by status code.' },
    () => [...server.responses].map(([code, count]) => [{ code: String(code) }, count] as const),
  );
  log.info({ host: address.host, port: server.port }, 'the HTTP interface for MQTT is listening');
}
