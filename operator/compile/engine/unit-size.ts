// Size limit of units, which are sent to proxies in one message. If a unit exceeds it, the object gets an error and
// responds with 503. `validate` and `explain` report the same.

import { diagnostic, type Diagnostic } from '#proxy/common/contract/diagnostics.ts';
import { maxUnitBytes } from '#proxy/common/contract/messages.ts';
import type { Origin } from '#proxy/common/contract/units/units.ts';
import { closing } from '#operator/resources/validation/finding.ts';
import type { CompiledUnit } from '../result.ts';

export function isTooLarge({ bytes }: CompiledUnit): boolean {
  return bytes > maxUnitBytes;
}

/** `what` is the subject of the message, `remedy` its end. */
export function sizeFinding(
  { bytes }: CompiledUnit,
  place: { readonly object: Origin; readonly path: string },
  { what, remedy }: { readonly what: string; readonly remedy: string },
): Diagnostic {
  const problem = `${what} has ${bytes} bytes when compiled; expected at most ${maxUnitBytes}`;
  const statement = closing('unit', problem, `; ${remedy}`);
  return diagnostic('InvalidField', place.object, place.path, statement);
}
