// The flags of the commands that start a process of either half.

import { operatorSettingsSchema } from '#operator/startup/settings/settings.ts';
import { flagLines } from '#proxy/common/process/flags.ts';
import { runnerSettingsSchema } from '#proxy/features/functions/settings.ts';
import { sidecarSettingsSchema } from '#proxy/features/mesh/sidecar/settings.ts';
import { proxySettingsSchema } from '#proxy/settings.ts';
import { besideProxySettings } from './open-beside-proxy.ts';
import { remoteSettings } from './run-environment.ts';

export const serverFlags = {
  run: flagLines(besideProxySettings.safeExtend(proxySettingsSchema.shape), remoteSettings),
  operator: flagLines(operatorSettingsSchema()),
  proxy: flagLines(proxySettingsSchema),
  runner: flagLines(runnerSettingsSchema),
  sidecar: flagLines(sidecarSettingsSchema),
};
