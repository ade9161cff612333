// Errors of templates: mistakes in the template, and data that it cannot handle.

export class TemplateError extends Error {
  /** One-based. */
  readonly line: number;
  /** One-based, in characters. */
  readonly column: number;
  /** The message without the position. */
  readonly reason: string;

  constructor(reason: string, source: string, offset: number, options?: ErrorOptions) {
    const before = source.slice(0, offset);
    const line = before.split('\n').length;
    const column = offset - before.lastIndexOf('\n');
    super(`line ${line}, column ${column}: ${reason}`, options);
    this.name = 'TemplateError';
    this.reason = reason;
    this.line = line;
    this.column = column;
  }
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
