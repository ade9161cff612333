// Finds the Secrets and ConfigMaps that Gateways, ListenerSets and BackendTLSPolicies refer to, for the readers of a cluster,
// which fetch them. compile checks whether the references are allowed.

import type { RawObject } from '#operator/resources/object.ts';
import type { GatewayListener } from './gateway.ts';
import { readBackendTlsPolicy, readGateway, readListenerSet } from './read-gateway.ts';
import type { ObjectRef } from './shared.ts';

/** Object keys, without duplicates. */
export function gatewayReferences(object: RawObject): readonly string[] {
  const keys = referencesOf(object)
    .filter(({ group, kind }) => group === '' && (kind === 'Secret' || kind === 'ConfigMap'))
    .map(({ kind, namespace = object.namespace, name }) => `${kind}/${namespace}/${name}`);
  return [...new Set(keys)];
}

function referencesOf(object: RawObject): readonly ObjectRef[] {
  const { kind, spec } = object;
  if (kind === 'BackendTLSPolicy') return readBackendTlsPolicy(object).value?.validation.caCertificateRefs ?? [];
  if (kind === 'ListenerSet') return certificatesOf(readListenerSet(spec).value?.listeners ?? []);
  const gateway = kind === 'Gateway' ? readGateway(spec).value : null;
  if (gateway === null) return [];
  const { frontend, backend } = gateway.tls ?? {};
  const clients = frontend === undefined ? [] : [frontend.default, ...frontend.perPort.map(({ tls }) => tls)];
  return [
    ...certificatesOf(gateway.listeners),
    ...clients.flatMap(({ validation }) => validation?.caCertificateRefs ?? []),
    ...(backend?.clientCertificateRef === undefined ? [] : [backend.clientCertificateRef]),
  ];
}

function certificatesOf(listeners: readonly GatewayListener[]): ObjectRef[] {
  return listeners.flatMap(({ tls }) => tls?.certificateRefs ?? []);
}
