import type { DiagnosticCode } from '#proxy/common/contract/diagnostics.ts';
import type { FieldPath } from './validation/finding.ts';
import type { RawObject } from './object.ts';

export interface DocumentFinding {
  readonly code: DiagnosticCode;
  readonly message: string;
  /** The document's kind, namespace and name, as far as they can be read. */
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** The field, from the top of the document. */
  readonly path: FieldPath;
}

export interface DocumentReading {
  readonly objects: readonly RawObject[];
  /** For a list: where each of `objects` is in the document. */
  readonly items?: readonly FieldPath[];
  readonly findings: readonly DocumentFinding[];
}
