// Templates run synchronously, so a template that gets to an unread body is interrupted, and starts again once the body has
// arrived (http/template-bodies.ts). A Replay makes these attempts act as one run: each line is logged once, random choices
// stay the same, and changes to maps are taken back before they are made again.

/**
 * How many results of one kind of effect are remembered while a body arrives. Further effects happen again in each attempt.
 * No log line is repeated for that reason, because the access log keeps fewer lines of a request.
 */
const maxResults = 256;

let current: Replay | null = null;

export class Replay {
  private readonly effects = new Map<string, { readonly results: unknown[]; next: number }>();
  private readonly undoSteps: (() => void)[] = [];

  /** An exception from `run` counts as an interruption. */
  attempt<T>(run: () => T): T {
    const outer = current;
    // oxlint-disable-next-line no-this-alias -- the functions of templates have no parameter for it
    current = this;
    try {
      return run();
    } catch (interruption) {
      for (const undo of this.undoSteps.splice(0).toReversed()) undo();
      for (const effect of this.effects.values()) effect.next = 0;
      throw interruption;
    } finally {
      current = outer;
    }
  }

  /** Calls `act`, unless an earlier attempt has come this far. In that case, returns the earlier result. */
  static once<T>(kind: string, act: () => T): T {
    if (current === null) return act();
    const effect = current.effects.getOrInsertComputed(kind, () => ({ results: [], next: 0 }));
    if (effect.next === maxResults) return act();
    if (effect.next === effect.results.length) effect.results.push(act());
    // Type-safe because all results of one kind have the same type.
    return effect.results[effect.next++] as T;
  }

  /** Call it before a template changes a member of a map, which may be a part of the request's `data`. */
  static beforeChange(map: object, key: string): void {
    if (current === null) return;
    const former = Object.getOwnPropertyDescriptor(map, key);
    current.undoSteps.push(() =>
      former ? Reflect.defineProperty(map, key, former) : Reflect.deleteProperty(map, key),
    );
  }
}
