// Prints changes to object conditions and file findings, one line each. Transient states, such as pending until the
// proxies acknowledge, are skipped. Of a large batch, the first changes are printed and the rest counted; the debug
// page has them all. Every edit gets a line, even if the object's status is unchanged.

import { visible } from '#proxy/common/primitives/text/control-characters.ts';
import { causesFirst } from '#operator/resources/validation/finding.ts';
import { keyOf } from '#operator/resources/object.ts';
import { locationOf } from '#operator/control/sources/field-lines.ts';
import type { Store } from '#operator/control/store.ts';
import type { Timer } from '#proxy/common/process/clock.ts';
import { type Condition, conditionReasons, conditionTypes } from './conditions.ts';
import { printChanges } from './print.ts';
import type { ObjectStatus } from './object-status.ts';
import type { StatusChange, StatusTable } from './status.ts';

export interface ReporterParts {
  readonly statuses: StatusTable;
  readonly store: Store;
  readonly print: (line: string) => void;
  /** Also called with the statuses that an update changed. */
  readonly changed?: (changed: ReadonlyMap<string, ObjectStatus | null>, change: StatusChange) => void;
  readonly timer: Timer;
  /** Whether this replica knows all proxies. If not, as on a non-leader, none is reported as missing. */
  readonly whole?: () => boolean;
}

export interface Reporter extends Disposable {
  update(change: StatusChange): void;
}

/** Milliseconds to wait for changes to settle. */
const settleMs = 300;
/** Pending is reported after three seconds. */
const maxPostponed = 9;
const maxLines = 100;
/** Interval between certificate expiry checks. */
const clockMs = 3_600_000;

export function startReporter(parts: ReporterParts): Reporter {
  const { statuses, store, print, timer, changed: onChanged, whole = () => true } = parts;
  const changed = new Map<string, ObjectStatus | null>();
  /** What was printed last, by object or file. */
  const printed = new Map<string, string>();
  /** Objects edited since their last line was printed. */
  const edited = new Set<string>();
  let cancel: (() => void) | null = null;

  /** How many times each object's report was postponed. */
  const postponed = new Map<string, number>();

  const flush = (): void => {
    cancel = null;
    const objects = new Map<string, ObjectStatus | null>();
    for (const [key, status] of changed) {
      const times = postponed.get(key) ?? 0;
      const pending = isPending(status);
      if (pending && times < maxPostponed) {
        postponed.set(key, times + 1);
        continue;
      }
      if (!pending || whole() || hasFault(status)) objects.set(key, status);
      changed.delete(key);
      postponed.delete(key);
    }
    if (changed.size > 0) cancel = timer(settleMs, flush);
    const lines = [...fileLines(store, printed), ...objectLines(objects, { store, statuses, printed, edited })];
    for (const line of lines.slice(0, maxLines)) print(line);
    if (lines.length > maxLines) print(`and ${lines.length - maxLines} more`);
  };

  const update = (change: StatusChange): void => {
    const updated = statuses.update(change);
    for (const each of change.objects ?? []) {
      if (each.type === 'delete') continue;
      const key = keyOf(each.object);
      const status = statuses.all.get(key);
      if (status === undefined) continue;
      edited.add(key);
      changed.set(key, status);
    }
    for (const [key, status] of updated) changed.set(key, status);
    onChanged?.(updated, change);
    cancel ??= timer(settleMs, flush);
  };
  const tick = (): void => {
    update({ clock: true });
    cancelTick = timer(clockMs, tick);
  };
  let cancelTick = timer(clockMs, tick);

  return {
    update,
    [Symbol.dispose]() {
      cancel?.();
      cancelTick();
    },
  };
}

/** Whether the proxies' acks are still missing. At startup this is also true while no proxy is connected. */
function isPending(status: ObjectStatus | null): boolean {
  return status?.conditions.some(awaitsProxies) ?? false;
}

function hasFault(status: ObjectStatus | null): boolean {
  return (
    status?.conditions.some(
      (each) => each.status === 'False' && !awaitsProxies(each) && each.type !== conditionTypes.active,
    ) ?? false
  );
}

function isFaulty(status: ObjectStatus | null): boolean {
  return status?.diagnostics.some(({ severity }) => severity !== 'info') ?? false;
}

function awaitsProxies({ type, status, reason }: Condition): boolean {
  if (type === conditionTypes.ready || type === conditionTypes.routed)
    return status === 'Unknown' || reason === 'NoGateway';
  return type === conditionTypes.programmed && (status === 'Unknown' || reason === conditionReasons.noProxy);
}

function objectLines(
  changed: ReadonlyMap<string, ObjectStatus | null>,
  {
    store,
    statuses,
    printed,
    edited,
  }: { store: Store; statuses: StatusTable; printed: Map<string, string>; edited: Set<string> },
): string[] {
  const lines: string[] = [];
  const byKey = [...changed].toSorted(([a], [b]) => (a < b ? -1 : 1));
  if (byKey.some(([, status]) => isFaulty(status))) {
    byKey.sort(([, a], [, b]) => causesFirst(a?.object ?? { kind: '' }, b?.object ?? { kind: '' }));
  }
  // A large batch is truncated, so its faults come first.
  const ordered =
    byKey.length > maxLines ? byKey.toSorted(([, a], [, b]) => Number(isFaulty(b)) - Number(isFaulty(a))) : byKey;
  for (const [key, status] of ordered) {
    const object = store.get(key);
    const [line = ''] = printChanges(
      new Map([[key, status]]),
      (_, path) => (object === undefined ? '' : locationOf(object, path)),
      (one) => statuses.summaryOf(one),
    );
    const anew = edited.delete(key);
    if ((printed.get(key) === line && !anew) || (status === null && !printed.has(key))) continue;
    if (status === null) printed.delete(key);
    else printed.set(key, line);
    lines.push(line);
  }
  return lines;
}

/** Findings about input that is not an object. File keys have no kind prefix, so they cannot collide. */
function fileLines(store: Store, printed: Map<string, string>): string[] {
  const lines: string[] = [];
  const now = store.placeDiagnostics();
  for (const key of printed.keys()) {
    if (!key.startsWith(filePrefix) || now.has(key.slice(filePrefix.length))) continue;
    printed.delete(key);
    lines.push(visible(`${key.slice(filePrefix.length)}: readable again`));
  }
  for (const [place, diagnostics] of now) {
    // A file name is untrusted text too.
    const line = diagnostics.map(({ code, message }) => visible(`${placed(place, message)} (${code})`)).join('\n');
    if (printed.get(filePrefix + place) === line) continue;
    printed.set(filePrefix + place, line);
    lines.push(line);
  }
  return lines;
}

/** Most messages begin with file and line already. */
function placed(place: string, message: string): string {
  return message.startsWith(place) ? message : `${place}: ${message}`;
}

const filePrefix = 'file:';
