// Reads the server name (RFC 6066 3), ALPN and algorithms from a ClientHello (RFC 8446 4.1.2), which may span several
// records. It validates nothing else, since the TLS terminator reads the same bytes again. Access control does not depend
// on both finding the same name, because a connection remembers the policy that verified it.

const handshakeRecord = 22;
const clientHello = 1;
const serverNameExtension = 0;
const groupsExtension = 10;
const schemesExtension = 13;
const alpnExtension = 16;
const versionsExtension = 43;
const recordHead = 5;
const messageHead = 4;
/** After the version and the random bytes. */
const sessionIdAt = messageHead + 34;

/** Bytes. A ClientHello with post-quantum key shares has about 2,000. */
export const maxClientHelloBytes = 32_768;
const maxRecords = 64;
const nothing = Buffer.alloc(0);

/** Returns null if more data is needed, and `` if there is no name or `data` is not a ClientHello within the limits. */
export function serverNameIn(data: Buffer): string | null {
  const hello = messageIn(data);
  if (hello === null) return null;
  // The extension has the length of its list, the type of the name, and the name with its length.
  const names = extensionOf(hello, serverNameExtension);
  const end = names.length < 5 || names[2] !== 0 ? Number.POSITIVE_INFINITY : 5 + names.readUInt16BE(3);
  const name = end > names.length ? '' : names.toString('latin1', 5, end);
  return /^[\w.-]{1,255}$/.test(name) ? name.toLowerCase().replace(/\.$/, '') : '';
}

/** The protocols that a complete ClientHello offers (RFC 7301 3.1). */
export function protocolsIn(data: Buffer): string[] {
  const list = extensionOf(messageIn(data) ?? nothing, alpnExtension);
  const names: string[] = [];
  for (let at = 2; at < list.length; at += 1 + list.readUInt8(at)) {
    names.push(list.toString('latin1', at + 1, at + 1 + list.readUInt8(at)));
  }
  return names;
}

/** The TLS versions, cipher suites, groups and signature schemes that a complete ClientHello offers. */
export function offerIn(data: Buffer): Record<'versions' | 'suites' | 'groups' | 'schemes', number[]> {
  const hello = messageIn(data) ?? nothing;
  const suites = hello.subarray(sessionIdAt + 1 + (hello[sessionIdAt] ?? 0));
  // Each list begins with its length.
  return {
    versions: codesIn(extensionOf(hello, versionsExtension).subarray(1)),
    suites: suites.length < 2 ? [] : codesIn(suites.subarray(2, 2 + suites.readUInt16BE(0))),
    groups: codesIn(extensionOf(hello, groupsExtension).subarray(2)),
    schemes: codesIn(extensionOf(hello, schemesExtension).subarray(2)),
  };
}

/** Reads a list of numbers with two bytes each. */
export function codesIn(list: Buffer): number[] {
  const codes: number[] = [];
  for (let at = 0; at + 2 <= list.length; at += 2) codes.push(list.readUInt16BE(at));
  return codes;
}

/** Null if more data is needed, and empty if `data` is not a ClientHello within the limits. */
function messageIn(data: Buffer): Buffer | null {
  const fragments: Buffer[] = [];
  let received = 0;
  let needed = 0;
  for (let at = 0; fragments.length < maxRecords;) {
    if (at < data.length && data[at] !== handshakeRecord) return nothing;
    if (at + recordHead > data.length) return null;
    const size = data.readUInt16BE(at + 3);
    at += recordHead + size;
    if (at > maxClientHelloBytes) return nothing;
    if (at > data.length) return null;
    fragments.push(data.subarray(at - size, at));
    received += size;
    if (received < messageHead) continue;
    if (needed === 0) {
      const head = Buffer.concat(fragments, messageHead);
      needed = messageHead + head.readUIntBE(1, 3);
      if (head[0] !== clientHello || needed > maxClientHelloBytes) return nothing;
    }
    if (received >= needed) return Buffer.concat(fragments, needed);
  }
  return nothing;
}

function extensionOf(hello: Buffer, type: number): Buffer {
  const skip = (at: number, lengthBytes: number): number =>
    at + lengthBytes > hello.length ? Number.POSITIVE_INFINITY : at + lengthBytes + hello.readUIntBE(at, lengthBytes);
  // Session ID, cipher suites and compression methods.
  const extensions = skip(skip(skip(sessionIdAt, 1), 2), 1);
  for (let at = extensions + 2; at + 4 <= hello.length; at = skip(at + 2, 2)) {
    if (hello.readUInt16BE(at) === type) return hello.subarray(at + 4, skip(at + 2, 2));
  }
  return nothing;
}
