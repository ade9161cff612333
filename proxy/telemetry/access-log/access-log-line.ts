// An access log line under construction, with escaping for text from clients and upstreams. Control characters, quotes,
// backslashes and non-ASCII characters are escaped, so that such text cannot split the line, control a terminal or end
// a quoted field.

import { charCode } from '#proxy/common/primitives/text/char-code.ts';
import { jsonEscape } from '#proxy/common/primitives/text/control-characters.ts';
import { needsNoEscapes } from '#proxy/common/primitives/text/printable-bytes.ts';
import { TextCache } from '#proxy/common/primitives/text/text-cache.ts';
import { fixed, TextBytes } from '#proxy/common/process/metrics/text-bytes.ts';

/** `text` writes `\xHH` as nginx does, and `\u{H…}` above Latin-1. `json` writes the inside of a JSON string. */
export type Escapes = 'text' | 'json';

/** Easegress truncates the URI at this length. */
export const maxValueLength = 512;
/** Longer texts are copied faster by native code than by a loop. */
const maxLoopedLength = 14;
/** The size of each cache of encoded names. A full cache takes about 500 KiB. */
const maxNames = 2048;
/** Matches a quote, a backslash, or anything that is not printable ASCII. */
const special = /[^ !#-[\]-~]/;
const everySpecial = new RegExp(special, 'g');
const ellipsis = fixed('...');

export class LogLine extends TextBytes {
  private escapes: Escapes = 'text';
  private readonly textNames = new TextCache(maxNames, (text) => fixed(escaped(text, 'text')));
  private readonly jsonNames = new TextCache(maxNames, (text) => fixed(escaped(text, 'json')));

  constructor() {
    super(4096);
  }

  begin(escapes: Escapes): void {
    this.length = 0;
    this.escapes = escapes;
  }

  value(text: string): void {
    const { length } = text;
    if (length > maxLoopedLength) return this.longValue(text);
    const at = this.reserve(length);
    const { bytes } = this;
    for (let i = 0; i < length; i++) {
      const code = charCode(text, i);
      if (code < 0x20 || code > 0x7e || code === 0x22 || code === 0x5c) return this.utf8(escaped(text, this.escapes));
      bytes[at + i] = code;
    }
    this.length = at + length;
  }

  /** Few values need escapes, so the value is copied first, and then checked as bytes. */
  private longValue(text: string): void {
    const start = this.length;
    this.utf8(text);
    if (needsNoEscapes(this.view, start, this.length)) return;
    this.length = start;
    this.utf8(escaped(text, this.escapes));
  }

  /** Like value(), but encodes each text only once. For the names of pipelines, filters and servers, which repeat. */
  name(text: string): void {
    const encoded = (this.escapes === 'json' ? this.jsonNames : this.textNames).get(text);
    if (encoded === undefined) this.value(text);
    else this.fixed(encoded);
  }

  /** Like value(), but truncates. For values whose length the client controls. */
  short(text: string, maxLength = maxValueLength): void {
    if (text.length <= maxLength) return this.value(text);
    this.value(text.slice(0, maxLength));
    this.fixed(ellipsis);
  }
}

export function escaped(text: string, escapes: Escapes): string {
  return special.test(text) ? text.replace(everySpecial, escapes === 'json' ? jsonEscape : textEscape) : text;
}

function textEscape(character: string): string {
  const digits = character.charCodeAt(0).toString(16);
  return digits.length > 2 ? `\\u{${digits}}` : `\\x${digits.padStart(2, '0')}`;
}
