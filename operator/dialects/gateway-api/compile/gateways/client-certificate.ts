// The certificate that a Gateway presents to backends which have a BackendTLSPolicy.

import { diagnostic, type Diagnostic, type Statement } from '#proxy/common/contract/diagnostics.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import { refusal } from '#operator/compile/tenancy/grants.ts';
import { type CellKind, type Reader, levels } from '#operator/compile/engine/graph.ts';
import { find } from '#operator/compile/engine/inputs.ts';
import { pairOf } from '#operator/compile/listeners/secret-pairs.ts';
import { placeholderFor } from '#operator/compile/unread.ts';
import { notFound, about } from '#operator/compile/tenancy/references.ts';
import { keyOf } from '#operator/resources/object.ts';

type ClientCertificate =
  | { readonly pair: { readonly certBase64: string; readonly keyBase64: string } }
  | { readonly reason: 'InvalidClientCertificateRef' | 'RefNotPermitted'; readonly diagnostic: Diagnostic };

const path = 'spec.tls.backend.clientCertificateRef';

/** Null if the Gateway names none. Key: `namespace/name` of the Gateway. */
export const clientCertificateCell: CellKind<ClientCertificate | null> = {
  name: 'client-certificate',
  level: levels.objects,
  same: sameValue,
  compute(key, read) {
    const [namespace = '', name = ''] = key.split('/');
    const ref = find(read, 'Gateway', namespace, name)?.object?.spec.tls?.backend?.clientCertificateRef;
    if (ref === undefined) return null;
    const gateway = { kind: 'Gateway', namespace, name };
    const invalid = (what: string | Statement): ClientCertificate => ({
      reason: 'InvalidClientCertificateRef',
      diagnostic: diagnostic('ClientCertificateInvalid', gateway, path, what),
    });
    if (ref.group !== '' || ref.kind !== 'Secret') {
      return invalid(
        `kind ${JSON.stringify(ref.kind)} of group ${JSON.stringify(ref.group)} cannot hold a certificate; use a Secret`,
      );
    }
    const target = { kind: 'Secret', namespace: ref.namespace ?? namespace, name: ref.name };
    const refused = refusal(read, gateway, target, { object: gateway, path: `${path}.namespace` });
    if (refused !== null) return { reason: 'RefNotPermitted', diagnostic: refused };
    const placeholder = placeholderFor(read, gateway, target);
    if (placeholder !== null) return { pair: { certBase64: btoa(placeholder), keyBase64: btoa(placeholder) } };
    const title = `Secret ${target.namespace}/${target.name}`;
    const secret = find(read, 'Secret', target.namespace, target.name);
    if (secret === null) return invalid(notFound(keyOf(target)));
    const pair = secret.object === null ? { fault: 'cannot be read' } : pairOf(secret.object.spec);
    if ('fault' in pair)
      return invalid(about(keyOf(target), `${title} ${pair.fault}; store a certificate and its key there`));
    const encoded = (text: string): string => Buffer.from(text).toString('base64');
    return { pair: { certBase64: encoded(pair.certificate), keyBase64: encoded(pair.key) } };
  },
};

/**
 * The Gateway's `namespace/name` if it presents a client certificate to backends, else ''. Gateways with different
 * results cannot share a route's pipelines.
 */
export function backendIdentity(read: Reader, gateway: string): string {
  return read.get(clientCertificateCell, gateway) === null ? '' : gateway;
}
