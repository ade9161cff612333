// The operator's flags for MQTT.

import { z } from 'zod';
import { offFlag } from '#proxy/common/process/flags.ts';
import type { FlagFault, Settings } from '#operator/extension.ts';
import { optionalAddress } from '#proxy/common/process/optional-address.ts';

export const mqttFields = {
  mqtt: offFlag.describe("read the cluster's MQTTProxies; those in files are always read"),
};

export const mqttApiFields = {
  mqttApi: optionalAddress(9093, ':9093').describe(
    'address of the HTTP interface that publishes MQTT messages and ends sessions, in a cluster; default: off',
  ),
};

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof mqttFields & typeof mqttApiFields>> {}
}

export function mqttApiFault(settings: Settings): FlagFault | null {
  if (settings.kubernetes || settings.mqttApi === null) return null;
  return {
    path: ['mqttApi'],
    message: 'together with --kubernetes only; with --files, --api-addr has the same routes',
  };
}
