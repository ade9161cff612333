// The flag of the HTTP interface for MQTT in a cluster.

import { optionalAddress, type Address } from './optional-address.ts';

export const mqttApiFields = {
  mqttApi: optionalAddress(9093, ':9093').describe(
    'address of the HTTP interface that publishes MQTT messages and ends sessions, in a cluster; default: off',
  ),
};

export function mqttApiFault(settings: {
  readonly kubernetes: boolean;
  readonly mqttApi: Address | null;
}): { path: string[]; message: string } | null {
  if (settings.kubernetes || settings.mqttApi === null) return null;
  return {
    path: ['mqttApi'],
    message: 'together with --kubernetes only; with --files, --api-addr has the same routes',
  };
}
