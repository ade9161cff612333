// Protections of other controllers. None of them is applied, so the routes that would lose one are closed or reported.

import type { z } from 'zod';
import { ingressPrefix } from '#operator/dialects/ingress/resources/annotations.ts';
import { misplacedRestriction } from '#operator/dialects/ingress/resources/misspelt-annotations.ts';
import { bearsOnProtection } from '#operator/dialects/ingress/resources/foreign-annotations.ts';
import type { Extension } from '#operator/extension.ts';
import { readerOf } from '#operator/kubernetes/access.ts';
import { inGroup, oneOf } from '#proxy/common/process/flags.ts';
import { foreignCompile } from './compile/protections.ts';
import {
  convertedKinds,
  type ForeignPolicySpec,
  policyKinds,
  readUnlisted,
  unlistedKind,
} from './resources/policies.ts';

const fields = inGroup('ingress', {
  foreignProtections: oneOf('close', 'warn')
    .prefault('close')
    .describe('close the routes that another controller would protect, or only warn'),
});

declare module '#operator/extension.ts' {
  interface Settings extends z.infer<z.ZodObject<typeof fields>> {}
}

declare module '#operator/resources/kind.ts' {
  interface ReadOptions extends Partial<z.infer<z.ZodObject<typeof fields>>> {
    /** Set by `easegress convert envoy-gateway`, which must read all kinds of Envoy Gateway, including Backend. */
    readonly convertsPolicies?: true;
  }
}

declare module '#operator/resources/typed-object.ts' {
  interface Specs {
    /** All kinds of policies have this spec. */
    ForeignPolicy: ForeignPolicySpec;
  }
}

export const foreign: Extension = {
  kinds: [...policyKinds, ...convertedKinds, unlistedKind],
  rbac: policyKinds.map(readerOf),
  fromDocument: readUnlisted,
  annotations: {
    kinds: [
      'Ingress',
      'Service',
      'GatewayClass',
      'Gateway',
      'ListenerSet',
      'HTTPRoute',
      'GRPCRoute',
      'TCPRoute',
      'UDPRoute',
      'TLSRoute',
    ],
    isUsed: (kind, name, value) =>
      name.startsWith(`${ingressPrefix}ignore`) ||
      misplacedRestriction(kind, name, value) !== null ||
      bearsOnProtection(name),
  },
  flags: { run: fields },
  options: ({ foreignProtections }) => ({ foreignProtections }),
  compile: foreignCompile,
};
