// Turns a list of extensions into what each stage of the core takes.

import { containBug } from '#proxy/common/process/contain.ts';
import { isBug } from '#proxy/common/process/stacks.ts';
import type { Route } from '#operator/admin/api/route.ts';
import type { CompileHooks } from '#operator/compile/options.ts';
import type { Running, OpenContext, StartContext, Extension, FlagGroup } from '#operator/extension.ts';
import { kindTable } from '#operator/resources/index.ts';
import type { Kinds, ResourceKind } from '#operator/resources/kind.ts';
import type { KindStatus } from '#operator/control/status/status.ts';
import type { ControlCore, Control, ControlPart } from '#operator/control/control.ts';
import { ancestorStatus } from '#operator/control/status/policy-ancestors.ts';

export function kindsOf(list: readonly Extension[]): Kinds {
  return kindTable(
    list.flatMap((each) => each.kinds ?? []),
    list.flatMap((each) => each.fromDocument ?? []),
    (kind) => list.reduce(withAnnotations, kind),
  );
}

function withAnnotations(kind: ResourceKind, { annotations }: Extension): ResourceKind {
  if (annotations?.kinds.includes(kind.kind) !== true) return kind;
  return {
    ...kind,
    usedAnnotations: (all) => ({
      ...kind.usedAnnotations?.(all),
      ...Object.fromEntries(Object.entries(all).filter((entry) => annotations.isUsed(kind.kind, ...entry))),
    }),
  };
}

export function compileHooksOf(list: readonly Extension[]): CompileHooks[] {
  return list.flatMap((each) => each.compile ?? []);
}

export function statusesOf(list: readonly Extension[]): KindStatus[] {
  return [ancestorStatus(), ...list.flatMap((each) => each.status?.() ?? [])];
}

/** The type has no fields, because each extension declares those of its flags in `Settings`. */
export function flagFieldsOf(list: readonly Extension[], ...groups: readonly FlagGroup[]): Record<never, never> {
  return Object.fromEntries(
    list.flatMap(({ flags }) => groups.flatMap((group) => Object.entries(flags?.[group] ?? {}))),
  );
}

export class RunningExtensions {
  private readonly list: readonly Extension[];
  private readonly context: Omit<StartContext, keyof ControlCore>;
  private readonly running: Running[] = [];

  constructor(list: readonly Extension[], context: Omit<StartContext, keyof ControlCore>) {
    this.list = list;
    this.context = context;
  }

  /** For `extend` of the control plane. */
  readonly start = async (core: ControlCore): Promise<ControlPart[]> => {
    for (const { start } of this.list) {
      if (start === undefined) continue;
      const run = core.run.use(new AsyncDisposableStack());
      try {
        this.running.push(await start({ ...this.context, ...core, run }));
      } catch (error) {
        containStart(error);
        await run.disposeAsync();
      }
    }
    return [...statusesOf(this.list).map((status) => ({ status })), ...this.running];
  };

  async open(context: OpenContext): Promise<void> {
    for (const each of this.running) {
      try {
        await each.open?.(context);
      } catch (error) {
        containStart(error);
      }
    }
  }

  async routes(control: Control): Promise<Route[]> {
    return (await Promise.all(this.running.map(async (each) => (await each.routes?.(control)) ?? []))).flat();
  }
}

/** The operator starts without a feature that hits a bug. Other errors, such as a port in use, still stop it. */
function containStart(error: unknown): void {
  if (!isBug(error)) throw error;
  containBug({ work: 'feature', feature: 'start of an extension' }, error);
}
