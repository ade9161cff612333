import { statusWriterOf, type AccessRule, readerOf } from '#operator/kubernetes/access.ts';
import { configMapKind } from '#operator/resources/builtin/config-map.ts';
import { gatewayKinds } from './kinds.ts';

/** Only granted with `gatewayAPI.enabled`. */
export const gatewayApiRules: readonly AccessRule[] = [
  ...gatewayKinds.flatMap((kind) => [
    readerOf(kind),
    statusWriterOf(kind, `objects of the kind ${kind.kind} get no status`),
  ]),
  {
    ...readerOf(configMapKind),
    feature: 'gatewayAPI',
    why: 'the CA certificates of Gateways and BackendTLSPolicies are missing',
  },
  {
    scope: 'cluster',
    group: 'apiextensions.k8s.io',
    resources: ['customresourcedefinitions'],
    verbs: ['get'],
    feature: 'gatewayAPI',
    why: 'the version of the CRDs is unknown: GatewayClasses do not report it, and ExternalAuth works as before 1.7.1',
  },
];
