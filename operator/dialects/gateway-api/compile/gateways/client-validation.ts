// How a port of a Gateway verifies client certificates (`spec.tls.frontend`). Without a usable CA its HTTPS listeners are
// refused. Everything here reads only inputs, because the settings of a folder's ports depend on it.

import { diagnostic, type Diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import type { Origin, TlsContent } from '#proxy/common/contract/units/units.ts';
import { readCaBundle } from '#proxy/common/primitives/crypto/key-pair.ts';
import type { GatewaySpec } from '#operator/dialects/gateway-api/resources/gateway.ts';
import type { ObjectRef } from '#operator/dialects/gateway-api/resources/shared.ts';
import { fromBase64 } from '#proxy/common/primitives/crypto/pem.ts';
import type { ListenerReference } from '../facts.ts';
import { grantsAllow, notGranted } from '#operator/compile/tenancy/grants.ts';
import type { Reader } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { placeholderFor } from '#operator/compile/unread.ts';
import { notFound, about } from '#operator/compile/tenancy/references.ts';
import { keyOf } from '#operator/resources/object.ts';

export interface Unresolved {
  readonly reason: ListenerReference;
  readonly finding: Diagnostic;
}

export interface ClientValidation {
  readonly clientAuth: TlsContent['clientAuth'];
  readonly ca: string;
  readonly unresolved: readonly Unresolved[];
}

export const noValidation: ClientValidation = { clientAuth: 'none', ca: '', unresolved: [] };

export function lacksAuthority({ clientAuth, ca }: ClientValidation): boolean {
  return clientAuth !== 'none' && ca === '';
}

export function clientValidationOf(read: Reader, origin: Origin, spec: GatewaySpec, port: number): ClientValidation {
  const frontend = spec.tls?.frontend;
  if (frontend === undefined) return noValidation;
  const index = frontend.perPort.findIndex((each) => each.port === port);
  const { validation } = frontend.perPort[index]?.tls ?? frontend.default;
  if (validation === undefined) return noValidation;
  const at = `spec.tls.frontend.${index === -1 ? 'default' : `perPort[${index}].tls`}.validation.caCertificateRefs`;
  const found = validation.caCertificateRefs.map((each, place) => authorityOf(read, origin, each, `${at}[${place}]`));
  return {
    clientAuth: validation.mode === 'AllowValidOnly' ? 'required' : 'requested',
    ca: found.filter((each) => typeof each === 'string').join('\n'),
    unresolved: found.filter((each) => typeof each !== 'string'),
  };
}

const caKey = 'ca.crt';

function authorityOf(read: Reader, object: Origin, reference: ObjectRef, path: string): string | Unresolved {
  const { group, kind, namespace = object.namespace, name } = reference;
  const fault = (reason: ListenerReference, what: string | Statement): Unresolved => ({
    reason,
    finding: diagnostic('ListenerReferenceInvalid', object, path, what),
  });
  if (group !== '' || (kind !== 'ConfigMap' && kind !== 'Secret')) {
    const message = `${kind}${group === '' ? '' : ` of group ${group}`} cannot hold a CA; refer to a ConfigMap or a Secret with the key ${caKey}`;
    return fault('InvalidCACertificateKind', message);
  }
  const target = { kind, namespace, name };
  if (namespace !== object.namespace && !grantsAllow(read, object, target)) {
    return { reason: 'RefNotPermitted', finding: notGranted(read, object, target, { object, path }) };
  }
  const placeholder = placeholderFor(read, object, target);
  if (placeholder !== null) return placeholder;
  const title = `${kind} ${namespace}/${name}`;
  if (find(read, kind, namespace, name) === null) {
    return fault('InvalidCACertificateRef', notFound(keyOf(target)));
  }
  const text = kind === 'Secret' ? ofSecret(read, target) : ofConfigMap(read, target);
  if (text === '')
    return fault('InvalidCACertificateRef', about(keyOf(target), `${title} has no key ${caKey}; add the CA as PEM`));
  const pem = readCaBundle(text);
  return typeof pem === 'string'
    ? pem
    : fault('InvalidCACertificateRef', about(keyOf(target), `${caKey} of ${title} ${pem.fault}`));
}

function ofSecret(read: Reader, { namespace, name }: Origin): string {
  const spec = find(read, 'Secret', namespace, name)?.object?.spec;
  return spec?.stringData[caKey] ?? fromBase64(spec?.data[caKey] ?? '');
}

function ofConfigMap(read: Reader, { namespace, name }: Origin): string {
  const spec = find(read, 'ConfigMap', namespace, name)?.object?.spec;
  return spec?.data?.[caKey] ?? fromBase64(spec?.binaryData?.[caKey] ?? '');
}
