// Reads the server name (RFC 6066 3) from a ClientHello (RFC 8446 4.1.2), which may span several records. It validates
// nothing else, since the TLS terminator reads the same bytes again. Access control does not depend on both finding the
// same name, because a connection remembers the policy that verified it.

const handshakeRecord = 22;
const clientHello = 1;
const serverNameExtension = 0;
const recordHead = 5;
const messageHead = 4;

/** Bytes. A ClientHello with post-quantum key shares has about 2,000. */
export const maxClientHelloBytes = 32_768;
const maxRecords = 64;

/** Returns null if more data is needed, and `` if there is no name or `data` is not a ClientHello within the limits. */
export function serverNameIn(data: Buffer): string | null {
  const fragments: Buffer[] = [];
  let received = 0;
  let needed = 0;
  for (let at = 0; fragments.length < maxRecords;) {
    if (at < data.length && data[at] !== handshakeRecord) return '';
    if (at + recordHead > data.length) return null;
    const size = data.readUInt16BE(at + 3);
    at += recordHead + size;
    if (at > maxClientHelloBytes) return '';
    if (at > data.length) return null;
    fragments.push(data.subarray(at - size, at));
    received += size;
    if (received < messageHead) continue;
    if (needed === 0) {
      const head = Buffer.concat(fragments, messageHead);
      needed = messageHead + head.readUIntBE(1, 3);
      if (head[0] !== clientHello || needed > maxClientHelloBytes) return '';
    }
    if (received >= needed) return nameOf(Buffer.concat(fragments, needed));
  }
  return '';
}

function nameOf(hello: Buffer): string {
  const skip = (at: number, lengthBytes: number): number =>
    at + lengthBytes > hello.length ? Number.POSITIVE_INFINITY : at + lengthBytes + hello.readUIntBE(at, lengthBytes);
  // Version and random, then session ID, cipher suites and compression methods.
  const extensions = skip(skip(skip(messageHead + 34, 1), 2), 1);
  for (let at = extensions + 2; at + 4 <= hello.length; at = skip(at + 2, 2)) {
    if (hello.readUInt16BE(at) !== serverNameExtension) continue;
    // The extension has the length of its list, the type of the name, and the name with its length.
    const end = skip(at + 7, 2);
    const name = end > hello.length || hello[at + 6] !== 0 ? '' : hello.toString('latin1', at + 9, end);
    return /^[\w.-]{1,255}$/.test(name) ? name.toLowerCase().replace(/\.$/, '') : '';
  }
  return '';
}
