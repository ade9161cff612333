// Derives compile options from the operator's flags: file mode for a folder, the fleet's ports for a cluster.

import type { CompilerOptions } from '#operator/compile/compile.ts';
import { functionOptionsOf } from './functions.ts';
import { ingressOptionsOf } from './ingress.ts';
import type { OperatorSettings } from './settings.ts';

export type CompilerSettings = Parameters<typeof ingressOptionsOf>[0] &
  Parameters<typeof functionOptionsOf>[0] &
  Pick<
    OperatorSettings,
    'className' | 'fleetPorts' | 'defaultCertificate' | 'tenancy' | 'customFiltersFrom' | 'release' | 'podNamespace'
  > &
  Partial<Pick<OperatorSettings, 'gatewayServices'>>;

export function compilerOptionsOf(settings: CompilerSettings): CompilerOptions {
  const { kubernetes, className, fleetPorts, tenancy, defaultCertificate: secret } = settings;
  const functions = {
    ...functionOptionsOf(settings),
    release: settings.release,
    homeNamespace: settings.podNamespace || 'default',
  };
  const shared = {
    registriesHome: settings.podNamespace,
    className,
    tenancy,
    functions,
    ingress: ingressOptionsOf(settings),
  };
  if (!kubernetes) return { portMode: 'files', ...shared };
  const defaultCertificate = secret === '' ? null : secret;
  const selfMade = defaultCertificate === null && fleetPorts.some(({ https }) => https);
  const fleet = { ports: fleetPorts, defaultCertificate, selfMade };
  const { customFiltersFrom } = settings;
  const gateways = { servicesIn: settings.gatewayServices == null ? null : settings.podNamespace };
  return { portMode: 'fleet', fleet, gateways, ...shared, ...(customFiltersFrom === '' ? {} : { customFiltersFrom }) };
}
