// Finds the certificate for a host on a listener, in the same way as a handshake does. For `explain`, which cannot know
// certificates of deleted Secrets that proxies still serve.

import type { ExplainedCertificate } from '#proxy/common/contract/reports/explanation.ts';
import type { CertificateContent, ListenerContent, OwnerContent } from '#proxy/common/contract/units/units.ts';
import { unbracketed } from '#proxy/common/primitives/net/address.ts';
import type { HostOwner } from '#proxy/listeners/tls/sni-table.ts';
import { isFor } from '#proxy/listeners/tls/tls-missing-hosts.ts';
import { Certificates } from '#proxy/runtime/worker/certificates.ts';

interface Asked {
  /** Without port. */
  readonly host: string;
  readonly owner: HostOwner | null;
  readonly listener: { readonly name: string; readonly content: ListenerContent };
  readonly owners: readonly { readonly name: string; readonly content: OwnerContent }[];
  readonly certificate: (name: string) => CertificateContent | null;
}

/** Null if the listener has no TLS. */
export function explainCertificate(asked: Asked): ExplainedCertificate | null {
  const { listener, owners, owner } = asked;
  const { tls } = listener.content;
  if (tls === undefined) return null;
  const certificates = new Certificates(() => owner);
  for (const name of new Set(owners.flatMap(({ content }) => content.certificates ?? []))) {
    const content = asked.certificate(name);
    if (content !== null && content.certificate !== '') certificates.set(name, content);
  }
  for (const { name, content } of owners) certificates.setOwner({ name, content });
  const host = unbracketed(asked.host);
  const selected = certificates.source(listener.name).select(host);
  if (selected !== null) return { name: selected.name, fits: isFor(selected.content, host) };
  const standard = tls.defaultCertificate === null ? null : asked.certificate(tls.defaultCertificate);
  if (standard === null || standard.certificate === '') return { name: null, fits: false };
  return { name: tls.defaultCertificate, fits: isFor(standard, host) };
}
