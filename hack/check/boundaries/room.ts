// The type of a row in the import rules, and the rooms that many rows share.

export interface Room {
  /** Other rooms whose files this room may import. */
  readonly rooms: readonly string[];
  /** npm packages. Each library is imported through one place. */
  readonly packages?: readonly string[];
  /** Neither `node:` modules nor clocks, randomness or the process. */
  readonly pure?: boolean;
}

export const contract = ['proxy/common/contract', 'proxy/common/primitives'];
export const filterSchemas = ['proxy/filters/schemas.ts'];
