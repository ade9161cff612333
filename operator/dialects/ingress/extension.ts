// Kubernetes Ingresses, including those that were written for ingress-nginx.

import type { CompileDelta } from '#operator/compile/result.ts';
import { findingText } from '#operator/control/status/conditions.ts';
import type { IngressOptions } from './compile/options.ts';
import type { Extension } from '#operator/extension.ts';
import { statusWriterOf } from '#operator/kubernetes/access.ts';
import type { IngressClassSpec } from './resources/class.ts';
import { type IngressSpec, ingressKind } from './resources/ingress.ts';
import { hasNginxClass } from './nginx/annotations/class.ts';
import type { RawObject } from '#operator/resources/object.ts';
import {
  ingressPortFault,
  ingressFields,
  ingressPublishFields,
  ingressOptionsOf,
  privatePortFault,
  streamServicesFault,
  streamServicesOf,
} from './settings.ts';
import { ingressCompile } from './compile/compile.ts';
import { ingressKinds } from './kinds.ts';

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Defaults to the options for a folder of manifests. */
    readonly ingress?: IngressOptions;
  }
}

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    Ingress: IngressSpec;
    IngressClass: IngressClassSpec;
  }
}

export const ingress: Extension = {
  kinds: ingressKinds,
  rbac: [statusWriterOf(ingressKind, 'Ingresses get no address')],
  flags: { run: ingressFields, operator: ingressPublishFields },
  checkFlags: (settings) => ingressPortFault(settings) ?? privatePortFault(settings) ?? streamServicesFault(settings),
  options: (settings) => ({
    ingress: ingressOptionsOf(settings),
    alwaysRead: Object.values(streamServicesOf(settings)).filter((key) => key !== ''),
  }),
  compile: ingressCompile,
  async start({ cluster, settings, compiling, log }) {
    // Findings about `tcp-services` and `udp-services` are logged, because a ConfigMap has no status.
    const compiled = ({ diagnostics }: CompileDelta): void => {
      for (const object of new Set(Object.values(streamServicesOf(settings)))) {
        for (const found of diagnostics.get(object) ?? [])
          log.warn({ object, reason: findingText(found) }, 'a TCP or UDP service is not served');
      }
    };
    if (cluster === null) return { compiled };
    const { ingressWriter } = await import('./status.ts');
    const leavesStatus = (object: RawObject): boolean =>
      !settings.nginxPublish && hasNginxClass(object, compiling.ingress?.nginx);
    return { compiled, writer: (deps) => ingressWriter(deps, leavesStatus) };
  },
};
