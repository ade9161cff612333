// Converts an object of any source to a typed object and findings. It neither throws nor logs, and the result only depends
// on the object, so compile can call it.

import { Compactor } from '#proxy/common/primitives/compact.ts';
import type { Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { isError, toDiagnostics, type Finding, type Reading } from './finding.ts';
import type { ResourceKind, ReadOptions } from '../kind.ts';
import type { RawObject } from '../object.ts';
import { readFields } from './read-fields.ts';
import type { TypedObject } from '../typed-object.ts';

export interface ParseResult {
  /**
   * Null if an error makes the object unusable. An HTTPServer with errors still has a value if its port is valid: the
   * affected parts are marked `refused` and answer 503.
   */
  readonly value: TypedObject | null;
  readonly diagnostics: readonly Diagnostic[];
}

export function parseObject(raw: RawObject, options: ReadOptions): ParseResult {
  const kind = options.kinds.get(raw.kind);
  if (kind === undefined) {
    const message = `there is no kind ${JSON.stringify(raw.kind.slice(0, 80))}`;
    return { value: null, diagnostics: toDiagnostics(raw, [{ code: 'UnknownKind', path: [], message }]) };
  }
  const { value, findings } = kind.read?.(raw, options) ?? readPlain(kind, raw.spec);
  return {
    value: value === null ? null : ({ ...raw, spec: value } as unknown as TypedObject),
    diagnostics: toDiagnostics(raw, findings),
  };
}

const compactor = new Compactor();

function readPlain({ kind, schema, body, numerous }: ResourceKind, spec: unknown): Reading<unknown> {
  const { value, findings } = readFields(schema, spec, { at: body === 'spec' ? ['spec'] : [] });
  const failed: readonly Finding[] = findings.filter(isError);
  if (failed.length > 0) return { value: null, findings };
  return { value: numerous ? compactor.compact(kind, value) : value, findings };
}
