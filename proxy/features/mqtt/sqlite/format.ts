// The file of the SQLite store: its tables, and the statements that read and change them. Any change here needs a new
// `formatVersion` and a migration (docs/operations/mqtt-storage.md).

import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';

/** In `PRAGMA user_version`. */
export const formatVersion = 1;

export const damagedFileMessage = 'it is damaged; restore it from a backup, or move it away to start empty';

export const tables = `
  CREATE TABLE sessions (id INTEGER PRIMARY KEY, client TEXT NOT NULL, will TEXT, expiry_seconds REAL NOT NULL, left_at REAL);
  CREATE TABLE subscriptions (
    session INTEGER, filter TEXT, options TEXT NOT NULL, PRIMARY KEY (session, filter)) WITHOUT ROWID;
  CREATE TABLE unreleased (session INTEGER, packet_id INTEGER, PRIMARY KEY (session, packet_id)) WITHOUT ROWID;
  CREATE TABLE messages (
    sequence INTEGER PRIMARY KEY, topic TEXT NOT NULL, payload BLOB, qos INTEGER NOT NULL, retain INTEGER NOT NULL,
    expires_at REAL, properties TEXT);
  CREATE TABLE retained (message INTEGER PRIMARY KEY);
  CREATE TABLE queued (
    id INTEGER PRIMARY KEY, session INTEGER NOT NULL, message INTEGER NOT NULL, terms TEXT NOT NULL,
    packet_id INTEGER NOT NULL, released INTEGER NOT NULL);`;

type Bit = 0 | 1;

/** The columns of each table. Texts other than topics and filters are JSON, and times are milliseconds since 1970. */
export interface Rows {
  sessions: [id: number, client: string, will: string | null, expirySeconds: number, leftAt: number | null];
  subscriptions: [session: number, filter: string, options: string];
  unreleased: [session: number, packetId: number];
  messages: [
    sequence: number,
    topic: string,
    payload: Uint8Array | null,
    qos: 0 | 1 | 2,
    retain: Bit,
    expiresAt: number | null,
    properties: string | null,
  ];
  retained: [message: number];
  queued: [id: number, session: number, message: number, terms: string, packetId: number, released: Bit];
}

export type Value = string | number | Uint8Array | null;

export const statements = {
  putSession: 'REPLACE INTO sessions VALUES (?, ?, ?, ?, ?)',
  putSubscription: 'REPLACE INTO subscriptions VALUES (?, ?, ?)',
  putUnreleased: 'REPLACE INTO unreleased VALUES (?, ?)',
  putMessage: 'INSERT INTO messages VALUES (?, ?, ?, ?, ?, ?, ?)',
  putRetained: 'INSERT INTO retained VALUES (?)',
  putQueued: 'REPLACE INTO queued VALUES (?, ?, ?, ?, ?, ?)',
  deleteSession: 'DELETE FROM sessions WHERE id = ?',
  deleteSubscription: 'DELETE FROM subscriptions WHERE session = ? AND filter = ?',
  deleteSubscriptionsOf: 'DELETE FROM subscriptions WHERE session = ?',
  deleteUnreleased: 'DELETE FROM unreleased WHERE session = ? AND packet_id = ?',
  deleteUnreleasedOf: 'DELETE FROM unreleased WHERE session = ?',
  deleteMessage: 'DELETE FROM messages WHERE sequence = ?',
  deleteRetained: 'DELETE FROM retained WHERE message = ?',
  deleteQueued: 'DELETE FROM queued WHERE id = ?',
} as const;

/** The number of each statement in a batch. */
export const op = Object.fromEntries(Object.keys(statements).map((name, index) => [name, index])) as Readonly<
  Record<keyof typeof statements, number>
>;

/** One transaction: the number of a statement, its parameters, the number of the next, and so on. */
export type Batch = Value[];

/** The `terms` of a queued message. A shared filter may be 64 KiB long, so each row has only its digest. */
export type SavedTerms = [
  qos: 1 | 2,
  retainAsPublished: boolean,
  identifiers: readonly number[] | null,
  share: string | null,
];

export function digestOf(text: string): string {
  return sha256(text).toString('base64url', 0, 16);
}

const binaryFields = new Set(['payload', 'correlationData']);

export function toJson(value: object): string {
  return JSON.stringify(value, function (this: Record<string, unknown>, key, field: unknown) {
    const original = this[key];
    return Buffer.isBuffer(original) ? original.toString('base64') : field;
  });
}

export function fromJson(text: string): unknown {
  return JSON.parse(text, (key, field: unknown) => {
    if (!binaryFields.has(key) || typeof field !== 'string') return field;
    // Not from Node's pool, of which a long-lived buffer would keep a whole slab alive.
    return Buffer.alloc(Buffer.byteLength(field, 'base64'), field, 'base64');
  });
}
