// Import rules, one row per room. A file's room is its longest path prefix that has a row. Unlisted imports are
// refused. `node:` packages are allowed unless a row sets `pure`. Tests may import anything.

import { operatorRooms } from './operator-rooms.ts';
import { proxyRooms } from './proxy-rooms.ts';
import type { Room } from './room.ts';

export const rooms: Readonly<Record<string, Room>> = {
  ...proxyRooms,
  ...operatorRooms,
  // Filters as users write them.
  'config/samples': { rooms: [], packages: ['easegress'] },
  hack: { rooms: ['operator', 'proxy', 'test', 'hack'], packages: ['*'] },
  test: { rooms: ['operator', 'proxy', 'test', 'hack'], packages: ['*'] },
  'vitest.config.ts': { rooms: ['test/support'], packages: ['vitest'] },
};

/** Identifiers that a pure room may not use, each with the impurity that it would introduce. */
export const impure: readonly (readonly [pattern: RegExp, why: string])[] = [
  [/\bDate\b/, 'a clock'],
  [/\bperformance\b/, 'a clock'],
  [/\bMath\.random\b/, 'randomness'],
  [/\bsetTimeout\b|\bsetInterval\b|\bsetImmediate\b/, 'a timer'],
  [/\bprocess\./, 'the process'],
  [/\bconsole\b/, 'a logger'],
];
