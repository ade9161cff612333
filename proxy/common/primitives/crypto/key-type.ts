// Tells the type of a private key from the identifier near its start. Parsing the key would take a hundred times as
// long, and a port may have ten thousand keys.

/** Object identifiers in DER, of the algorithm or, for ECDSA, of the curve. */
const identifiers = [
  ['rsa', '06092a864886f70d010101'],
  ['rsa-pss', '06092a864886f70d01010a'],
  ['prime256v1', '06082a8648ce3d030107'],
  ['secp384r1', '06052b81040022'],
  ['secp521r1', '06052b81040023'],
  ['dsa', '06072a8648ce380401'],
  ['ed25519', '06032b6570'],
] as const;

export type KeyType = (typeof identifiers)[number][0] | 'other';

export function keyTypeOf(pem: string): KeyType {
  // These two older formats have no identifier.
  if (pem.includes('BEGIN RSA PRIVATE')) return 'rsa';
  if (pem.includes('BEGIN DSA PRIVATE')) return 'dsa';
  const start = pem.indexOf('\n', pem.indexOf('PRIVATE KEY'));
  const head = Buffer.from(pem.slice(start, start + 128), 'base64').toString('hex');
  return identifiers.find(([, identifier]) => head.includes(identifier))?.[0] ?? 'other';
}
