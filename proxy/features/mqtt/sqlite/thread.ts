// The thread that owns the file of one SQLite store, so that no data thread waits for the disk. It answers each
// request of file.ts in turn. In a bundle, the command's own entry point loads it.

import { mkdirSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { parentPort } from 'node:worker_threads';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { type Batch, damagedFileMessage, formatVersion, type Rows, statements, tables, type Value } from './format.ts';

export type Request =
  | { readonly type: 'open'; readonly file: string }
  | { readonly type: 'read'; readonly table: keyof Rows }
  | { readonly type: 'write'; readonly batch: Batch }
  | { readonly type: 'close' };

export type Reply = { readonly rows: Value[][]; readonly fileBytes: number } | { readonly fault: string };

/** How long to wait for the file lock, which the previous store may hold while it closes. */
const lockWaitMs = 1000;
/** A page is small, so that the data thread serves requests in between. */
const maxPageRows = 1000;
const maxPageBytes = 4 * 1024 * 1024;
const maxIdleLogBytes = 16 * 1024 * 1024;

/** By SQLite's primary result code. */
const remedies: Readonly<Record<number, string>> = {
  5: 'another process uses it; give each proxy its own --state-dir',
  11: damagedFileMessage,
  13: 'its disk is full; free some space, or enlarge the volume',
  26: damagedFileMessage,
};

function open(file: string) {
  mkdirSync(path.dirname(file), { recursive: true, mode: 0o700 });
  try {
    // Closing an existing file would release the lock that another thread of this process may have on it.
    writeFileSync(file, '', { flag: 'wx', mode: 0o600 });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
  }
  const db = new DatabaseSync(file, { timeout: lockWaitMs, returnArrays: true });
  const ask = (query: string): unknown => db.prepare(query).get()?.[0];
  // The lock lasts until the file is closed or the process dies.
  db.exec('PRAGMA locking_mode = EXCLUSIVE');
  const version = Number(ask('PRAGMA user_version'));
  const isNew = version === 0 && ask('SELECT count(*) FROM sqlite_schema') === 0;
  if (!isNew && version !== formatVersion) {
    throw new Error(
      `it has format ${version} instead of ${formatVersion}; use the release that wrote it, or move it away to start empty`,
    );
  }
  if (ask('PRAGMA quick_check(1)') !== 'ok') throw new Error(damagedFileMessage);
  // With FULL, a commit returns after the log has reached the disk.
  db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL; PRAGMA journal_size_limit = ${maxIdleLogBytes};
    PRAGMA temp_store = MEMORY`);
  // This also writes to an existing file, so that a disk that still fails does not admit clients again.
  db.exec(`BEGIN IMMEDIATE; ${isNew ? tables : ''} PRAGMA user_version = ${formatVersion}; COMMIT`);
  const prepared = Object.values(statements).map((text) => ({
    statement: db.prepare(text),
    arity: text.split('?').length - 1,
  }));
  return { db, prepared, pageCount: db.prepare('PRAGMA page_count'), pageBytes: Number(ask('PRAGMA page_size')) };
}

type Opened = ReturnType<typeof open>;

let opened: Opened | undefined;
let reading: Iterator<unknown> | undefined;

/** In Node 26.0, a finished iterator of a statement starts again. A generator stays finished. */
function* rowsOf({ db }: Opened, table: keyof Rows): Generator {
  const statement = db.prepare(`SELECT * FROM ${table} ${table === 'queued' ? 'ORDER BY message, id' : ''}`);
  yield* statement.iterate();
}

/** The next rows of a table. An empty page ends it. */
function read(file: Opened, table: keyof Rows): Value[][] {
  reading ??= rowsOf(file, table);
  const rows: Value[][] = [];
  for (let bytes = 0; rows.length < maxPageRows && bytes < maxPageBytes;) {
    const next = reading.next();
    if (next.done === true) break;
    // The database returns arrays.
    const row = next.value as Value[];
    rows.push(row);
    for (const value of row) if (value !== null && typeof value !== 'number') bytes += value.length;
  }
  if (rows.length === 0) reading = undefined;
  return rows;
}

/** After a failure the store closes the file, which rolls the transaction back. */
function write({ db, prepared }: Opened, batch: Batch): void {
  db.exec('BEGIN');
  for (let at = 0; at < batch.length;) {
    const step = prepared[Number(batch[at++])];
    if (step === undefined) throw new Error('a batch names no statement');
    step.statement.run(...batch.slice(at, (at += step.arity)));
  }
  db.exec('COMMIT');
}

function answer(request: Request): Reply {
  if (request.type === 'close') {
    opened?.db.close();
    return { rows: [], fileBytes: 0 };
  }
  if (request.type === 'open') opened = open(request.file);
  if (opened === undefined) throw new Error('it is not open');
  if (request.type === 'write') write(opened, request.batch);
  const rows = request.type === 'read' ? read(opened, request.table) : [];
  return { rows, fileBytes: Number(opened.pageCount.get()?.[0]) * opened.pageBytes };
}

parentPort?.on('message', (request: Request) => {
  let reply: Reply;
  try {
    reply = answer(request);
  } catch (error) {
    reply = { fault: remedies[((error as { errcode?: number }).errcode ?? 0) & 0xff] ?? messageOf(error) };
  }
  parentPort?.postMessage(reply);
});
