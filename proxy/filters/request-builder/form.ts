// Builds multipart/form-data bodies (RFC 7578).

import { bytesOfText } from '#proxy/toolkit/template/bytes.ts';
import { Fault } from '#proxy/toolkit/template/errors.ts';
import { type Dict, isDict } from '#proxy/toolkit/template/values.ts';
import { textField } from '#proxy/toolkit/template/http/built-message.ts';

export interface Form {
  readonly contentType: string;
  readonly body: Buffer;
}

/** Null if there is no `formData`. `random` returns numbers from 0 to 1. */
export function formField(fields: Dict, random: () => number): Form | null {
  const form = Object.hasOwn(fields, 'formData') ? (fields['formData'] ?? '') : '';
  if (form === '') return null;
  if (!isDict(form)) throw new Fault('`formData` must map names to `value` and `fileName`');
  const parts = Object.entries(form).map(([name, part]) => {
    if (!isDict(part)) throw new Fault('each entry of `formData` must have a `value`');
    return { head: headOf(name, textField(part, 'fileName')), value: bytesOfText(textField(part, 'value')) };
  });
  const boundary = boundaryFor(parts, random);
  const body = parts.flatMap(({ head, value }) => [Buffer.from(`--${boundary}\r\n${head}\r\n\r\n`), value, lineEnd]);
  return {
    contentType: `multipart/form-data; boundary=${boundary}`,
    body: Buffer.concat([...body, Buffer.from(`--${boundary}--\r\n`)]),
  };
}

const lineEnd = Buffer.from('\r\n');

function headOf(name: string, fileName: string): string {
  const disposition = `Content-Disposition: form-data; name="${quoted(name)}"`;
  if (fileName === '') return disposition;
  return `${disposition}; filename="${quoted(fileName)}"\r\nContent-Type: application/octet-stream`;
}

function quoted(text: string): string {
  return text.replace(/["\\]/g, '\\$&').replaceAll('\r', '%0D').replaceAll('\n', '%0A');
}

/** Returns a boundary that no value contains. */
function boundaryFor(parts: readonly { readonly value: Buffer }[], random: () => number): string {
  for (let length = 30; ; length++) {
    const boundary = Array.from({ length }, () => Math.floor(random() * 36).toString(36)).join('');
    if (!parts.some(({ value }) => value.includes(boundary))) return boundary;
  }
}
