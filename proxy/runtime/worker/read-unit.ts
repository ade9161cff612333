// Validates received units, or creates a rejection with the reason. A unit with an unknown kind or field is rejected,
// because ignoring the field could change its meaning.

import { z } from 'zod';
import { diagnostic, type Diagnostic, type DiagnosticCode } from '#proxy/common/contract/diagnostics.ts';
import type { Rejection, WireUnit } from '#proxy/common/contract/messages.ts';
import { unitKinds, type AnyUnit, type Origin, type UnitKind } from '#proxy/common/contract/units/units.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { PipelineBuildError } from '#proxy/pipeline/assembly/build-error.ts';
import { RouterBuildError } from '#proxy/router/build-error.ts';
import { indexOfRule } from '#proxy/common/contract/units/names.ts';

export function isUnitKind(kind: string): kind is UnitKind {
  return Object.hasOwn(unitKinds, kind);
}

export function readUnit(wire: WireUnit): AnyUnit | Rejection {
  if (!isUnitKind(wire.kind)) return reject(wire, 'UnsupportedByProxy', '', `unit kind ${wire.kind} is not supported`);
  const parsed = schemaOf(wire.kind).safeParse(wire.content);
  if (parsed.success) {
    // Type-safe because the content was checked against the schema of this kind.
    return {
      kind: wire.kind,
      name: wire.name,
      hash: wire.hash,
      origins: wire.origins,
      content: parsed.data,
    } as AnyUnit;
  }
  const [issue] = parsed.error.issues;
  const path = pathText(issue?.path ?? []);
  return reject(wire, 'UnsupportedByProxy', path, `${path === '' ? 'content' : path}: ${issue?.message ?? 'invalid'}`);
}

const schemas = new Map<UnitKind, { schema: z.ZodType; uses: number }>();
/** A compiled schema validates several times as fast, but compiling it only pays for many units. */
const usesBeforeCompiling = 200;

function schemaOf(kind: UnitKind): z.ZodType {
  const entry = schemas.getOrInsertComputed(kind, () => ({ schema: unitKinds[kind].content, uses: 0 }));
  if (++entry.uses === usesBeforeCompiling) entry.schema = z.compile(entry.schema);
  return entry.schema;
}

export function isRejection(result: AnyUnit | Rejection): result is Rejection {
  return 'diagnostics' in result;
}

export function rejectionOf(unit: Named, error: unknown): Rejection {
  if (error instanceof PipelineBuildError) {
    const rejection = reject(unit, error.unsupported ? 'UnsupportedByProxy' : 'BuildFailed', error.path, error.message);
    return error.isTransient ? { ...rejection, isTransient: true } : rejection;
  }
  if (error instanceof RouterBuildError) {
    return reject(unit, 'BuildFailed', pathInObject(unit.name, error.path), error.message);
  }
  return reject(unit, 'BuildFailed', '', messageOf(error));
}

function pathInObject(unit: string, path: string): string {
  const index = indexOfRule(unit);
  return index === undefined ? path : `spec.rules[${index}].${path}`;
}

/** The parts of a unit that a rejection needs. */
export interface Named {
  readonly name: string;
  readonly origins: readonly Origin[];
}

/** One diagnostic for each source object of the unit, so that all of them show it. */
export function reject(unit: Named, code: DiagnosticCode, path: string, message: string): Rejection {
  const origins = unit.origins.length > 0 ? unit.origins : [{ kind: 'Unit', namespace: '', name: unit.name }];
  const diagnostics: Diagnostic[] = origins.map((origin) => diagnostic(code, origin, path, message));
  return { unit: unit.name, diagnostics };
}

function pathText(path: readonly PropertyKey[]): string {
  return path
    .map((key) => (typeof key === 'number' ? `[${key}]` : `.${String(key)}`))
    .join('')
    .replace(/^\./, '');
}
