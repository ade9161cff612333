// Charts often print a label or an annotation twice, and kubectl takes the last value. Anywhere else, a repeated key may hide
// a protection, and stays an error.

import { type Event, EVENT_ID, getScalarValue } from 'js-yaml';

interface RepeatedKey {
  readonly name: string;
  /** The offset of the later occurrence in the text. */
  readonly offset: number;
}

/** An open document, sequence or mapping. */
interface Level {
  readonly isMapping: boolean;
  /** The index of the event of each key so far. */
  readonly keys: Map<string, number>;
  /** The key whose value is being read. Null while a key is expected. */
  key: string | null;
}

/** Leaves out the entries of `metadata.labels` and `metadata.annotations` that a later entry replaces. */
export function withoutRepeatedKeys(
  events: readonly Event[],
  source: string,
): { events: Event[]; repeated: RepeatedKey[] } {
  const open: Level[] = [];
  const dropped = new Set<number>();
  const repeated: RepeatedKey[] = [];
  const endNode = (name: string): void => {
    const level = open.at(-1);
    if (level?.isMapping === true) level.key = level.key === null ? name : null;
  };
  for (const [index, event] of events.entries()) {
    if (event.type === EVENT_ID.POP) open.pop();
    else if (event.type !== EVENT_ID.SCALAR && event.type !== EVENT_ID.ALIAS) {
      open.push({ isMapping: event.type === EVENT_ID.MAPPING, keys: new Map(), key: null });
      continue;
    }
    const level = open.at(-1);
    if (event.type !== EVENT_ID.SCALAR || level?.isMapping !== true || level.key !== null) {
      endNode('');
      continue;
    }
    const name = getScalarValue(source, event);
    const earlier = level.keys.get(name);
    const isMark = open.at(-3)?.key === 'metadata' && /^(?:labels|annotations)$/.test(open.at(-2)?.key ?? '');
    if (isMark && earlier !== undefined && events[earlier + 1]?.type === EVENT_ID.SCALAR) {
      dropped.add(earlier).add(earlier + 1);
      repeated.push({ name, offset: event.valueStart });
    }
    level.keys.set(name, index);
    endNode(name);
  }
  return { events: events.filter((_, index) => !dropped.has(index)), repeated };
}
