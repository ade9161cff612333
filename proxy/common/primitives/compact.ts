// Reduces the memory of plain data that is kept by the thousand, such as Ingresses and their units. Values of one kind
// differ in a few names and repeat everything else, so each value takes over the equal parts of the one before it. That
// needs no hashing, and no table that grows. Lists also lose their spare capacity: V8 reserves 17 entries at the first push.

type Members = Record<string, unknown>;

export class Compactor {
  /** The latest value of each kind. */
  private readonly latest = new Map<string, unknown>();

  /**
   * Returns an equal value, with its members in the same order. Members of `value` are replaced in place by equal ones,
   * unless it is frozen. Neither `value` nor the result may be changed afterwards. `kind` must come from a fixed set.
   */
  compact<T>(kind: string, value: T): T {
    const result = compact(value, this.latest.get(kind));
    this.latest.set(kind, result);
    // The result equals `value`, so it has the same type.
    return result as T;
  }
}

/** Returns `model` itself if `value` equals it. That also frees the second copy of a string. */
function compact(value: unknown, model: unknown): unknown {
  if (Object.is(value, model)) return model;
  if (typeof value !== 'object' || value === null || Object.isFrozen(value)) return value;
  if (Array.isArray(value)) return compactList(value, Array.isArray(model) ? model : undefined);
  return isPlain(value) ? compactMembers(value, isPlain(model) ? model : undefined) : value;
}

function compactList(list: readonly unknown[], model: readonly unknown[] | undefined): unknown {
  const items = list.slice();
  let isEqual = items.length === model?.length;
  for (let index = 0; index < items.length; index++) {
    items[index] = compact(items[index], model?.[index]);
    isEqual &&= Object.is(items[index], model?.[index]);
  }
  return isEqual ? model : items;
}

function compactMembers(members: Members, model: Members | undefined): unknown {
  const names = model === undefined ? [] : Object.keys(model);
  let isEqual = model !== undefined;
  let count = 0;
  for (const name in members) {
    const isInOrder = names[count++] === name;
    const counterpart = model !== undefined && (isInOrder || Object.hasOwn(model, name)) ? model[name] : undefined;
    let member = members[name];
    if (typeof member === 'string' || (typeof member === 'object' && member !== counterpart)) {
      members[name] = member = compact(member, counterpart);
    }
    isEqual &&= isInOrder && Object.is(member, counterpart);
  }
  return isEqual && count === names.length ? model : members;
}

function isPlain(value: unknown): value is Members {
  return typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;
}
