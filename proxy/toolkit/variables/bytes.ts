// Values of variables are strings with one character per byte, like header values. These functions convert them and make
// them safe for the place where they are written.

export function toBytes(text: string): string {
  return Buffer.from(text).toString('latin1');
}

export function unescapeBytes(text: string): string {
  if (!text.includes('%')) return text;
  return text.replaceAll(/%[\da-f]{2}/gi, (escape) => String.fromCharCode(Number.parseInt(escape.slice(1), 16)));
}

/** For a decoded path, which can then neither start a query nor be decoded twice. */
export const forPath = escaping(/[^\w!$&'()*+,./:;=@[\]~-]/);
export const forQuery = escaping(/[^\w!$'()*,./:=@[\]~-]/);
/** For text that is already part of a URL. */
export const forUrl = escaping(/[^!-~]/);
/** For a whole URL as the value of a query parameter. */
export const forParameter = escaping(/[^\w.~-]/);
/** A value can never end its header field. */
export const forHeader = escaping(/[^\t -~\x80-\xff]/);

export function forJson(bytes: string): string {
  return JSON.stringify(bytes).slice(1, -1);
}

function escaping(unsafe: RegExp): (bytes: string) => string {
  const all = new RegExp(unsafe, 'g');
  return (bytes) => (unsafe.test(bytes) ? bytes.replaceAll(all, escapeByte) : bytes);
}

function escapeByte(byte: string): string {
  return `%${byte.charCodeAt(0).toString(16).toUpperCase().padStart(2, '0')}`;
}
