// Kubernetes Ingresses, including those that were written for ingress-nginx.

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
} from './settings.ts';
import { ingressCompile } from './compile/compile.ts';
import { ingressKinds } from './kinds.ts';

declare module '#operator/resources/kind.ts' {
  interface ReadOptions {
    /** Default: those for a folder of manifests. */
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
  checkFlags: (settings) => ingressPortFault(settings) ?? privatePortFault(settings),
  options: (settings) => ({ ingress: ingressOptionsOf(settings) }),
  compile: ingressCompile,
  async start({ cluster, settings, compiling }) {
    if (cluster === null) return {};
    const { ingressWriter } = await import('./status.ts');
    const leavesStatus = (object: RawObject): boolean =>
      !settings.nginxPublish && hasNginxClass(object, compiling.ingress?.nginx);
    return { writer: (deps) => ingressWriter(deps, leavesStatus) };
  },
};
