/** The blocks of one type in a PEM text (RFC 7468), each ending with a line break. */
export function pemBlocks(text: string, label: 'CERTIFICATE' | 'X509 CRL'): string[] {
  const blocks = text.match(new RegExp(`-----BEGIN ${label}-----[^-]*-----END ${label}-----`, 'g')) ?? [];
  return blocks.map((block) => `${block}\n`);
}
