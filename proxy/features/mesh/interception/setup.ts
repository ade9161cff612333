// Implements `easegress sidecar --intercept setup`, which the init container runs. Every Pod waits for this command, so
// this file imports neither the proxy nor the proxy's settings, which take time to load.

import { z } from 'zod';
import { listField, networksField } from '#proxy/common/process/list-flags.ts';
import { inGroup, flagOf, oneOf, readSettings, SettingsError } from '#proxy/common/process/flags.ts';
import { redirectConnections } from './netfilter.ts';

type Environment = Readonly<Record<string, string | undefined>>;

const portsField = listField()
  .transform((ports) => ports.map(Number))
  .refine(
    (ports) => ports.every((port) => Number.isInteger(port) && port > 0 && port < 65_536),
    'ports such as 25,9090',
  )
  .default([]);

export const setupFlags = inGroup('interception', {
  skipIncomingPorts: portsField.describe('with --intercept setup: ports of the Pod that are not redirected'),
  skipOutgoingPorts: portsField.describe('with --intercept setup: ports of destinations that are not redirected'),
  skipOutgoingNetworks: networksField()
    .default([])
    .describe('with --intercept setup: networks to which connections are not redirected'),
  networks: networksField()
    .default([])
    .describe('with --intercept setup: the only networks to which connections are redirected; default: all'),
  clientAddress: oneOf('caller', 'pod')
    .prefault('caller')
    .describe("with --intercept setup: the address that the application sees as its client's, caller or pod"),
});

const setupSchema = z.object({ ...setupFlags, intercept: z.string(), service: z.string().optional() });

/**
 * Runs the setup and returns true. Returns false without doing anything if the command is not the setup, or has flags
 * that only the full sidecar can check.
 */
export function trySetup(argv: readonly string[], env: Environment): boolean {
  const known = Object.keys(setupSchema.shape).map((key) => `${flagOf(key)}=`);
  if (!argv.every((argument) => known.some((flag) => argument.startsWith(flag)))) return false;
  const settings = readSettings(setupSchema, argv, env);
  if (settings.intercept !== 'setup') return false;
  requirePod(env);
  redirectConnections(settings);
  return true;
}

export function requirePod(env: Environment): void {
  if (env['KUBERNETES_SERVICE_HOST'] !== undefined) return;
  throw new SettingsError('--intercept setup would redirect all connections of this machine; it only runs in a Pod');
}
