// Coraza takes JSON with a byte order mark, and XML that declares another encoding than UTF-8, for malformed. Clients on
// Windows and older SOAP clients send both, so the copy that is inspected is converted. The server gets the original.

/** Only encodings that agree with ASCII, so a server that ignores the declaration still sees the same markup. */
const xmlDeclaration = /^(<\?xml\s[^>]*?encoding\s*=\s*["'])(?:us-ascii|iso-8859-(?:1|2|15)|windows-125[0-2])(?=["'])/i;

export function toPlainUtf8(body: Buffer, contentType: string): Buffer {
  const start = body.toString('latin1', 0, 128);
  if (/^[^;]*json/i.test(contentType) && start.startsWith('\xEF\xBB\xBF')) return body.subarray(3);
  const declared = /^[^;]*xml/i.test(contentType) ? xmlDeclaration.exec(start) : null;
  if (declared === null) return body;
  const [matched, beforeName = ''] = declared;
  const decoder = new TextDecoder(matched.slice(beforeName.length));
  return Buffer.from(`${beforeName}UTF-8${decoder.decode(body.subarray(matched.length))}`);
}
