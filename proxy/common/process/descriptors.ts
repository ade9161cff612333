// Decides how many file descriptors clients may use, and warns when they run out. New connections are then closed
// without notifying the listener, so nothing else would report it; open connections are still served. Linux only, where
// /proc shows usage and limit.

import { readFileSync } from 'node:fs';
import { readdir, stat } from 'node:fs/promises';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import type { Log } from './log.ts';

export interface DescriptorUse {
  readonly open: number;
  readonly limit: number;
}

/** Client connections and their limit; 0 = unlimited. */
export interface ClientUse {
  readonly open: number;
  readonly max: number;
}

export interface DescriptorWatchOptions {
  readonly log: Log;
  readonly clients?: ClientUse;
  readonly everyMs?: number;
  /** null = unknown. */
  readonly use?: () => Promise<DescriptorUse | null>;
}

const everyMs = 5_000;

/** Warns once when 90% are in use or clients reach their limit, and logs the recovery. */
export function watchDescriptors({ log, use = ownUse, ...options }: DescriptorWatchOptions): Disposable {
  const { clients = { open: 0, max: 0 } } = options;
  let scarce = false;
  const look = async (): Promise<void> => {
    const now = await use();
    if (now === null) return;
    const { open, limit } = now;
    const fields = { open, limit, clients: clients.open, maxClients: clients.max };
    const share = Math.max(open / limit, clients.max === 0 ? 0 : (clients.open / clients.max) * 0.9);
    if (!scarce && share >= 0.9) {
      scarce = true;
      log.error(fields, 'out of file descriptors, so new connections are closed; raise `ulimit -n`');
    } else if (scarce && share < 0.8) {
      scarce = false;
      log.info(fields, 'file descriptors are available again');
    }
  };
  void look();
  const timer = setInterval(() => void look(), options.everyMs ?? everyMs);
  timer.unref();
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/** Reserved for the process and for each data thread. Measured: 45 and 5, with one port and one admin client. */
const ownDescriptors = 80;
const perThread = 6;
const fewestClients = 16;
/** Keep-alive clients share origin connections, so this number serves far more clients. */
const maxOriginDescriptors = 4096;
const fewDescriptors = 4096;

/** The descriptors that remain for clients and origins together. */
export function descriptorsForTraffic(descriptors: number, threads: number): number {
  return descriptors - ownDescriptors - perThread * threads;
}

/** The client connection limit: half of the descriptors, or all except the origins' reserve; 0 = unlimited. */
export function clientsFor(descriptors: number, threads: number, log: Log): number {
  if (!Number.isFinite(descriptors)) return 0;
  const shared = descriptorsForTraffic(descriptors, threads);
  const clients = Math.max(fewestClients, shared - Math.min(Math.ceil(shared / 2), maxOriginDescriptors));
  if (descriptors < fewDescriptors) {
    log.warn(
      { descriptors, clients },
      'the file descriptor limit is low and restricts connections to `clients`; raise `ulimit -n`',
    );
  }
  return clients;
}

let limit: number | null = null;

/** Read once, early: later there may be no descriptor left to read it with. Infinity = unknown. */
export function descriptorLimit(): number {
  if (process.platform !== 'linux') return Number.POSITIVE_INFINITY;
  try {
    limit ??= Number(/^Max open files +(\d+)/m.exec(readFileSync('/proc/self/limits', 'utf8'))?.[1] ?? Infinity);
  } catch {
    limit = Number.POSITIVE_INFINITY;
  }
  return limit;
}

async function ownUse(): Promise<DescriptorUse | null> {
  if (process.platform !== 'linux') return null;
  try {
    const all = descriptorLimit();
    // Since Linux 6.2, the size of this folder is its number of entries. Listing thousands of them takes milliseconds.
    return { open: (await stat('/proc/self/fd')).size || (await readdir('/proc/self/fd')).length, limit: all };
  } catch (error) {
    const exhausted = ['EMFILE', 'ENFILE'].includes(codeOf(error));
    const all = limit ?? 1;
    return exhausted ? { open: all, limit: all } : null;
  }
}
