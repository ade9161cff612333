import { join } from 'node:path';
import { sidecarListener } from '#proxy/common/contract/sidecar.ts';
import type { Proxy } from '#proxy/runtime/start-proxy.ts';
import { parseMeshUnit } from '#proxy/common/contract/units/names.ts';
import type { SidecarSettings } from '../settings.ts';
import type { CatalogDeps } from './catalog.ts';
import { RegistryPorts } from './ports.ts';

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
        // A sidecar has one such rule for each service that it may call.
        const { namespace: itsNamespace, name = '', side } = parseMeshUnit('rule', unit) ?? {};
        if (side !== 'local' && side !== 'remote') return [];
        return itsNamespace === namespace ? name : `${name}.${itsNamespace}`;
      });
    },
  };
  const ports = await RegistryPorts.open(registryPort, deps, metrics);
  // The view may have arrived meanwhile.
  ports.refresh();
  return ports;
}
