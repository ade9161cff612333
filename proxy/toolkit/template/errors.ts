// Errors of templates: mistakes in the template, and data that it cannot handle.

export class TemplateError extends Error {
  /** One-based. */
  readonly line: number;
  /** One-based, in characters. */
  readonly column: number;
  /** Zero-based, in the whole template. */
  readonly offset: number;
  /** The message without the position. */
  readonly reason: string;

  constructor(reason: string, source: string, offset: number, options?: ErrorOptions) {
    const { line, column } = positionOf(source, offset);
    super(`line ${line}, column ${column}: ${reason}`, options);
    this.name = 'TemplateError';
    this.reason = reason;
    this.offset = offset;
    this.line = line;
    this.column = column;
  }
}

/** Both numbers are one-based. */
export function positionOf(source: string, offset: number): { readonly line: number; readonly column: number } {
  const before = source.slice(0, offset);
  return { line: before.split('\n').length, column: offset - before.lastIndexOf('\n') };
}

/** Thrown by code that does not know the position in the template. Its callers turn it into a TemplateError. */
export class Fault extends Error {
  constructor(reason: string) {
    super(reason);
    this.name = 'Fault';
  }
}

/** A limit was exceeded. Functions that ignore faults must not ignore this one. */
export class LimitFault extends Fault {}

/** A template has read a field of a value that has no such field, such as null or a string. */
export class FieldFault extends Fault {}

/** A function or action has got a value of a type that it cannot use. */
export class TypeFault extends Fault {}
