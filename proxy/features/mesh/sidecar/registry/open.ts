import { join } from 'node:path';
import { sidecarListener } from '#proxy/common/contract/sidecar.ts';
import type { Proxy } from '#proxy/runtime/start-proxy.ts';
import type { SidecarSettings } from '../settings.ts';
import type { CatalogDeps } from './catalog.ts';
import { RegistryPorts } from './ports.ts';

/** A sidecar has one such rule for each service that it may call (operator/features/mesh/compile/rules.ts). */
const outgoingRule = /^rule\/mesh\/([^/]+)\/([^/]+)\/(?:local|remote)$/;
const loopbackOf: Readonly<Record<string, string>> = { '': '127.0.0.1', '0.0.0.0': '127.0.0.1', '::': '::1' };

/** Starts the sidecar's emulated registry. Null if no port is configured for it. */
export async function openRegistry(
  { registryPort, namespace, service, stateDir }: SidecarSettings,
  { runtime, metrics, log }: Proxy,
  { relayed, registration }: Pick<CatalogDeps, 'relayed' | 'registration'>,
): Promise<RegistryPorts | null> {
  if (registryPort === null) return null;
  const listener = sidecarListener({ namespace, name: service }, 'outgoing');
  const deps: CatalogDeps = {
    host: '127.0.0.1',
    file: stateDir === '' ? '' : join(stateDir, `registry-${namespace}.${service}.json`),
    relayed,
    registration,
    log,
    outgoing() {
      const address = runtime.addressOf(listener);
      return address === null ? null : { host: loopbackOf[address.host] ?? address.host, port: address.port };
    },
    visible() {
      if (runtime.addressOf(listener) === null) return null;
      return [...runtime.units.accepted.names()].flatMap((unit) => {
        const [, itsNamespace, name] = outgoingRule.exec(unit) ?? [];
        if (name === undefined) return [];
        return itsNamespace === namespace ? name : `${name}.${itsNamespace}`;
      });
    },
  };
  const ports = await RegistryPorts.open(registryPort, deps, metrics);
  // The view may have arrived meanwhile.
  ports.refresh();
  return ports;
}
