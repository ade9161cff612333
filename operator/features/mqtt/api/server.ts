// The server of the HTTP interface for MQTT in a cluster. The caller's token goes to the API server, which decides
// whether they may update the MQTTProxy. That happens before the body is read, and before the caller learns whether the
// object exists.

import { startApiServer, type ApiServer, type ApiServerOptions, type Guard } from '#operator/admin/api/server.ts';
import type { TokenSignIn } from '#operator/admin/console/access/token-sign-in.ts';
import { mqttApiLimits } from '#proxy/common/contract/reports/mqtt-questions.ts';
import { bearerToken, Refusal } from '#proxy/common/process/http-server.ts';
import { mqttProxyOf, mqttRoutes, type MqttApiDeps } from './routes.ts';

export interface MqttServerOptions extends MqttApiDeps, Pick<ApiServerOptions, 'address' | 'log'> {
  readonly signIn: Pick<TokenSignIn, 'viewerOf'>;
}

export function startMqttServer(options: MqttServerOptions): Promise<ApiServer> {
  const { address, log, signIn } = options;
  const guard: Guard = (request) => authorize(signIn, request);
  return startApiServer({ address, log, routes: mqttRoutes(options), guard, maxBodyBytes: mqttApiLimits.bodyBytes });
}

async function authorize(signIn: MqttServerOptions['signIn'], request: Parameters<Guard>[0]): Promise<boolean> {
  const token = bearerToken(request.authorization);
  const caller = token === undefined ? null : await signIn.viewerOf(token);
  if (caller === null) {
    throw new Refusal(401, 'send a valid token of the cluster in the header `Authorization: Bearer TOKEN`');
  }
  // The list of routes, or a route that does not exist.
  if (request.params['name'] === undefined) return false;
  const { namespace, name } = mqttProxyOf(request);
  if (await caller.mayUpdate({ kind: 'MQTTProxy', namespace, name })) return true;
  throw new Refusal(403, `${caller.name} may not update MQTTProxy ${namespace}/${name}; ask for a Role that allows it`);
}
