// All annotations of ingress-nginx. Features are read in this order, which follows its nginx.conf.

import type { Feature } from './feature.ts';
import { addresses } from './groups/addresses.ts';
import { authentication } from './groups/authentication.ts';
import { backendTls } from './groups/backend-tls.ts';
import { backends } from './groups/backends.ts';
import { balancing } from './groups/balancing.ts';
import { bodies } from './groups/bodies.ts';
import { canaries } from './groups/canaries.ts';
import { clientTls } from './groups/client-tls.ts';
import { cors } from './groups/cors.ts';
import { errorPages } from './groups/error-pages.ts';
import { globalOptions } from './groups/global-options.ts';
import { headers } from './groups/headers.ts';
import { limits } from './groups/limits.ts';
import { observability } from './groups/observability.ts';
import { redirects } from './groups/redirects.ts';
import { snippets } from './groups/snippets.ts';
import { webFirewall } from './groups/web-firewall.ts';
import type { AnnotationCatalogue } from './keys.ts';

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

export const catalogue: AnnotationCatalogue = {
  keys: new Map(features.flatMap(({ keys }) => Object.entries(keys))),
  options: new Map(features.flatMap(({ options = {} }) => Object.entries(options))),
};
