// Joins the field lines of an HTTP/1.1 head. Each piece of a string costs V8 about 200 instructions to join and flatten,
// so neighbouring fields that are sent as they were received are copied from the received head as one piece.
//
// The header list alone decides what is sent. A received line is only used for a field that the caller adds, and only if
// the line has exactly that name and value. So no code that changes a header list needs to know about the received head.

import type { FieldName, HeaderList, ReceivedField } from '#proxy/protocols/exchange/headers.ts';
import { fieldName } from './field-names.ts';

export class FieldLines {
  private text: string;
  /** The first received field that has been neither added nor skipped. */
  private next: ReceivedField | null;
  /** The range of `head` that was added, but is not yet in `text`. */
  private head = '';
  private start = 0;
  private end = 0;

  /** `firstLines` has no final line break. */
  constructor(firstLines: string, headers: HeaderList) {
    this.text = firstLines;
    this.next = headers.received;
  }

  /** Like fieldName(), but needs no lookup for the next received field. */
  nameOf(text: string): FieldName {
    const { next } = this;
    return next !== null && next.name.text === text ? next.name : fieldName(text);
  }

  /** The caller must have validated the field. */
  add(name: FieldName, value: string): void {
    // A header list keeps its order, so any received field that is skipped here has been removed from the list.
    let field = this.next;
    while (field !== null && field.name !== name) field = field.next;
    this.next = field === null ? null : field.next;
    if (field === null || field.value !== value) {
      this.text = this.finish() + name.lineStart + value;
      return;
    }
    if (field.start !== this.end) {
      this.text = this.finish();
      this.head = field.head;
      this.start = field.start;
    }
    this.end = field.end;
  }

  /** All lines so far, without a final line break. */
  finish(): string {
    if (this.start < this.end) this.text += this.head.slice(this.start, this.end);
    this.start = this.end;
    return this.text;
  }
}
