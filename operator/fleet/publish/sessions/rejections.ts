// The units of a view that a session does not run: those rejected in the proxy's last ack, and those too large for a
// message. Wire diagnostics are converted here, keeping the message even if this build does not know the code.

import { diagnosticCodes, type Diagnostic, type DiagnosticCode } from '#proxy/common/contract/diagnostics.ts';
import type { Rejection } from '#proxy/common/contract/messages.ts';

export class Rejections {
  private byProxy: ReadonlyMap<string, readonly Diagnostic[]> = new Map();
  private readonly tooLarge = new Map<string, readonly Diagnostic[]>();
  private both: ReadonlyMap<string, readonly Diagnostic[]> = new Map();

  get all(): ReadonlyMap<string, readonly Diagnostic[]> {
    return this.both;
  }

  /** Takes the complete list from an ack. Returns the units that entered or left it. */
  replace(rejected: readonly Rejection[]): string[] {
    const before = this.byProxy;
    this.byProxy = new Map(
      rejected.map(({ unit, diagnostics }) => [unit, diagnostics.slice(0, maxFindings).map(ours)]),
    );
    this.join();
    const after = this.byProxy;
    // A unit that is still rejected may have different reasons, so it counts as changed too.
    return [...before.keys(), ...[...after.keys()].filter((unit) => !before.has(unit))];
  }

  refuse(unit: string, reason: Diagnostic): void {
    this.tooLarge.set(unit, [reason]);
    this.join();
  }

  /** Called when the unit is no longer too large, or has been removed. */
  fits(unit: string): void {
    if (this.tooLarge.delete(unit)) this.join();
  }

  private join(): void {
    this.both = this.tooLarge.size === 0 ? this.byProxy : new Map([...this.byProxy, ...this.tooLarge]);
  }
}

/** A proxy normally reports one short finding per unit. Any more would be stored per session and passed on. */
const maxFindings = 8;
const maxTextLength = 2048;

function ours(found: Rejection['diagnostics'][number]): Diagnostic {
  const known = Object.hasOwn(diagnosticCodes, found.code);
  const { severity, object, path, message } = found;
  const { kind, namespace, name } = object;
  return {
    severity,
    code: known ? (found.code as DiagnosticCode) : 'UnsupportedByProxy',
    object: { kind: kind.slice(0, 253), namespace: namespace.slice(0, 253), name: name.slice(0, 253) },
    path: path.slice(0, maxTextLength),
    message: message.slice(0, maxTextLength),
  };
}
