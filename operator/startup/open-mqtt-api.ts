// Opens the HTTP interface for MQTT in a cluster. Its code is only loaded if it is switched on.

import { openCluster } from '#operator/kubernetes/open-cluster.ts';
import type { OperatorSettings } from '#operator/settings/settings.ts';
import type { Control } from './control.ts';
import type { OperatorKit } from './kit.ts';

export async function openMqttApi(settings: OperatorSettings, control: Control, kit: OperatorKit): Promise<void> {
  const { mqttApi: address, kubeconfig, context, podNamespace } = settings;
  if (address === null) return;
  const { log, metrics, run } = kit;
  const [{ startMqttServer }, { TokenSignIn }] = await Promise.all([
    import('#operator/mqtt-api/server.ts'),
    import('#operator/console/token-sign-in.ts'),
  ]);
  const signIn = run.use(new TokenSignIn(await openCluster(kubeconfig, process.env, Date.now, context), podNamespace));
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
