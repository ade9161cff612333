// All annotations of ingress-nginx. Features are read in this order, which follows its nginx.conf.

import type { Feature } from './feature.ts';
import { addresses } from './features/addresses.ts';
import { authentication } from './features/authentication.ts';
import { backendTls } from './features/backend-tls.ts';
import { backends } from './features/backends.ts';
import { balancing } from './features/balancing.ts';
import { bodies } from './features/bodies.ts';
import { canaries } from './features/canaries.ts';
import { clientTls } from './features/client-tls.ts';
import { cors } from './features/cors.ts';
import { errorPages } from './features/error-pages.ts';
import { globalOptions } from './features/global-options.ts';
import { headers } from './features/headers.ts';
import { limits } from './features/limits.ts';
import { observability } from './features/observability.ts';
import { redirects } from './features/redirects.ts';
import { snippets } from './features/snippets.ts';
import { webFirewall } from './features/web-firewall.ts';
import type { Catalogue } from './keys.ts';

export const nginxPrefix = 'nginx.ingress.kubernetes.io/';

export const features: readonly Feature[] = [
  redirects,
  addresses,
  cors,
  headers,
  globalOptions,
  clientTls,
  authentication,
  limits,
  bodies,
  backends,
  backendTls,
  balancing,
  canaries,
  errorPages,
  observability,
  webFirewall,
  snippets,
];

export const catalogue: Catalogue = {
  keys: new Map(features.flatMap(({ keys }) => Object.entries(keys))),
  options: new Map(features.flatMap(({ options = {} }) => Object.entries(options))),
};

/** The key of an annotation that restricts access in ingress-nginx, whatever its prefix; else null. */
export function protectingKeyOf(name: string): string | null {
  const key = name.slice(name.indexOf('/') + 1);
  return key !== name && catalogue.keys.get(key)?.protects === true ? key : null;
}
