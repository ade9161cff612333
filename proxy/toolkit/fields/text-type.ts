// The default `Content-Type` of a body that a filter has generated. It is the type that browsers would sniff anyway,
// and that Go's HTTP server, and therefore Easegress, sends
// (https://mimesniff.spec.whatwg.org/#identifying-a-resource-with-an-unknown-mime-type). Bodies that are not text, HTML
// or XML get no type.

import type { HeaderList } from '#proxy/protocols/exchange/headers.ts';

/** How much of a body is inspected. */
const sniffedBytes = 512;

const html = /^<(?:!doctype html|html|head|script|iframe|h1|div|font|table|a|style|title|b|body|br|p)[ >]|^<!--/i;

/** Adds a type to `headers` unless they have one. */
export function setDefaultContentType(headers: HeaderList, body: Buffer): void {
  if (body.length === 0 || headers.get('content-type') !== undefined) return;
  const type = typeOf(body);
  if (type !== '') headers.append('Content-Type', type);
}

function typeOf(body: Buffer): string {
  const end = Math.min(body.length, sniffedBytes);
  let start = -1;
  for (let i = 0; i < end; i++) {
    const byte = body[i] ?? 0;
    if (byte < 0x20 && !isSpace(byte) && byte !== 0x1b) return '';
    if (start === -1 && byte !== 0x20 && !isSpace(byte)) start = i;
  }
  if (body[start] !== 0x3c) return 'text/plain; charset=utf-8';
  const text = body.toString('latin1', start, Math.min(start + 20, end));
  if (text.startsWith('<?xml')) return 'text/xml; charset=utf-8';
  return html.test(text) ? 'text/html; charset=utf-8' : 'text/plain; charset=utf-8';
}

/** Tab, line feed, form feed or carriage return. */
function isSpace(byte: number): boolean {
  return byte === 0x09 || byte === 0x0a || byte === 0x0c || byte === 0x0d;
}
