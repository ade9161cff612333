// A hand-built TLS 1.2 ClientHello, for names that no library sends (RFC 5246 7.4.1.2, RFC 6066 3).

/** Returns one record, one character per byte. `name` is sent unchanged; null sends no server name. */
export function clientHello(name: string | null): string {
  const groups = extension(10, sized(2, Buffer.from('001d0017', 'hex')));
  const points = extension(11, sized(1, Buffer.from([0])));
  const signatures = extension(13, sized(2, Buffer.from('04030804040105030805050108060601', 'hex')));
  const names = name === null ? [] : [extension(0, sized(2, Buffer.concat([Buffer.from([0]), sized(2, bytes(name))])))];
  const body = Buffer.concat([
    Buffer.from('0303', 'hex'),
    Buffer.alloc(32, 7),
    sized(1, Buffer.alloc(0)),
    sized(2, Buffer.from('c02bc02fc02cc030', 'hex')),
    sized(1, Buffer.from([0])),
    sized(2, Buffer.concat([...names, groups, points, signatures])),
  ]);
  const handshake = Buffer.concat([Buffer.from([1]), sized(3, body)]);
  return Buffer.concat([Buffer.from('160301', 'hex'), sized(2, handshake)]).toString('latin1');
}

/** Describes the first record of a response: `alert 112` or `handshake`. Empty if nothing was received. */
export function firstRecord(text: string): string {
  if (text.charCodeAt(0) === 21) return `alert ${text.charCodeAt(6)}`;
  return text.charCodeAt(0) === 22 ? 'handshake' : text;
}

function bytes(text: string): Buffer {
  return Buffer.from(text, 'latin1');
}

function extension(type: number, content: Buffer): Buffer {
  return Buffer.concat([Buffer.from([type >> 8, type & 255]), sized(2, content)]);
}

/** Adds a length prefix of this many bytes. */
function sized(width: number, content: Buffer): Buffer {
  const length = Buffer.alloc(width);
  length.writeUIntBE(content.length, 0, width);
  return Buffer.concat([length, content]);
}
