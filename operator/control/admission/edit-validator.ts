// Decides whether an edit in a folder makes an object invalid. If so, the whole edit is refused and the previous
// version keeps serving, as with admission in a cluster: a mistake in one field takes nothing down. An edit is refused
// for errors and misspelt fields that the object did not have before. Unresolved references do not count, because their
// targets may be created later.
//
// An object that changes its class is validated as a new object.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import type { CompilerOptions } from '#operator/compile/options.ts';
import { classNameOf, hasClass, isOurs } from '#operator/resources/class-name.ts';
import { aboutRefusedEdit } from '#operator/resources/validation/finding.ts';
import { isMisspelt } from '#operator/resources/validation/inspect.ts';
import { newFindings } from '#operator/resources/validation/new-findings.ts';
import { keyOf, type RawObject } from '#operator/resources/object.ts';
import { parseObject } from '#operator/resources/validation/parse-object.ts';
import type { EditValidator } from '#operator/control/sources/file-table.ts';
import { sortFindings } from './own-findings.ts';

export function editValidator(compiling: CompilerOptions): EditValidator {
  const validate: EditValidator = (known, edited) => {
    const whose = classOf(edited, compiling);
    if (whose !== classOf(known, compiling) || !isOurs(edited, compiling)) return [];
    const errors = errorsOf(edited, compiling);
    if (errors.length === 0 || newFindings(errors, errorsOf(known, compiling)).length === 0) return [];
    const { kind, namespace, name } = edited;
    const message =
      'the last edit has errors, so the previous version is served until the next restart; correct the errors, or delete the object to stop serving it';
    const refusals = errors.map((one): Diagnostic => ({ ...aboutRefusedEdit(one), severity: 'error' }));
    return [...refusals, diagnostic('EarlierVersionServed', { kind, namespace, name }, '', message)];
  };
  return (known, edited) => {
    try {
      return validate(known, edited);
    } catch (error) {
      if (compiling.onBug === undefined) throw error;
      compiling.onBug(error, keyOf(edited));
      // The compiler meets the same exception, holds the edit back and reports it in the object's status.
      return [];
    }
  };
}

function classOf(object: RawObject, { kinds }: CompilerOptions): string {
  const kind = kinds.get(object.kind);
  return hasClass(kind) ? classNameOf(object.spec) : (kind?.shared?.classOf(object) ?? '');
}

/** Errors, misspelt fields and misplaced restrictions, excluding unresolved references. */
export function errorsOf(
  { refusedEdit: _ofAnother, ...object }: RawObject,
  compiling: CompilerOptions,
): readonly Diagnostic[] {
  const errors = parseObject(object, compiling).diagnostics.filter(isSlip);
  if (errors.some(isError) || !validatedTogether.has(object.kind)) return errors;
  // A filter can use its namespace's controller without naming it, and sortFindings() only recognises references by name.
  return sortFindings(object, compiling).own.filter((one) => isSlip(one) && one.code !== 'ControllerNotFound');
}

/** Whether the flow matches the filters is only known after they are compiled. */
const validatedTogether: ReadonlySet<string> = new Set(['Pipeline', 'GlobalFilter']);

function isSlip(one: Diagnostic): boolean {
  return isError(one) || isMisspelt(one);
}

function isError({ severity }: Diagnostic): boolean {
  return severity === 'error';
}
