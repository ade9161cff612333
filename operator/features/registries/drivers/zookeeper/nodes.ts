// Reads and writes ZooKeeper nodes. It uses one-time watches, which all versions support; the next read sets the watch
// again.

import { RegistryError } from '#operator/features/registries/discovery/registry-error.ts';
import type { Field } from './jute.ts';
import { operations, type Session } from './session.ts';

/** ZooKeeper refused access to one node. The session continues. */
export class NodeError extends RegistryError {}

const [noNode, noAuth, nodeExists] = [-101, -102, -110];
const [readOnly, allRights, anyVersion, persistent] = [1, 31, -1, 0];

/** Lists of access rules, with their count in front. */
export const access = {
  open: [1, allRights, 'world', 'anyone'],
  creatorWrites: [2, readOnly, 'world', 'anyone', allRights, 'auth', ''],
} as const;

/** A missing node has no children. With `watch`, its creation triggers a notification. */
export async function childrenOf(session: Session, path: string, watch: boolean): Promise<readonly string[]> {
  const children = await session.request(operations.getChildren, [path, watch], ({ error, body }) =>
    succeeded(error, noNode, path) ? body.strings() : null,
  );
  if (children !== null || !watch) return children ?? [];
  const exists = await session.request(operations.exists, [path, true], ({ error }) => succeeded(error, noNode, path));
  return exists ? childrenOf(session, path, watch) : [];
}

/** Reads the data of a ZooKeeper node. Empty if the node does not exist. */
export function dataOf(session: Session, path: string, watch: boolean): Promise<string> {
  return session.request(operations.getData, [path, watch], ({ error, body }) =>
    succeeded(error, noNode, path) ? body.string() : '',
  );
}

/** Waits until the server has caught up with its leader. Without that, a follower may answer with an older state. */
export async function catchUp(session: Session): Promise<void> {
  await session.request(operations.sync, ['/'], ({ error }) => succeeded(error, noNode, '/'));
}

/** Creates or replaces a persistent node. Missing parents get open access, so that others can register. */
export async function write(session: Session, path: string, data: string, rules: readonly Field[]): Promise<void> {
  const replaced = await session.request(operations.setData, [path, data, anyVersion], ({ error }) =>
    succeeded(error, noNode, path),
  );
  if (!replaced) await create(session, path, data, rules);
}

export async function remove(session: Session, path: string): Promise<void> {
  await session.request(operations.delete, [path, anyVersion], ({ error }) => succeeded(error, noNode, path));
}

/** The rules of `PathUtils.validatePath` in ZooKeeper. */
export function isValidPath(path: string): boolean {
  return !/[\p{Cc}\p{Cs}\uE000-\uF8FF\uFFF0-\u{10FFFF}]|\/\.{0,2}(?:\/|$)/u.test(path);
}

async function create(session: Session, path: string, data: string, rules: readonly Field[]): Promise<void> {
  const send = (): Promise<number> =>
    session.request(operations.create, [path, data, ...rules, persistent], ({ error }) => error);
  let error = await send();
  const parent = path.slice(0, path.lastIndexOf('/'));
  if (error === noNode && parent !== '') {
    await create(session, parent, '', access.open);
    error = await send();
  }
  succeeded(error, nodeExists, path);
}

/** False for the `expected` error. Throws for all others. */
function succeeded(error: number, expected: number, path: string): boolean {
  if (error === 0 || error === expected) return error === 0;
  const node = JSON.stringify(path);
  if (error === noAuth) throw new NodeError('Unauthorized', `ZooKeeper denies access to ${node}; check \`auth\``);
  throw new NodeError('BadResponse', `ZooKeeper answered with error ${error} for ${node}`);
}
