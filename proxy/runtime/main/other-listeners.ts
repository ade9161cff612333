// Finds other listeners on this machine in the kernel's socket tables. Data threads bind their ports directly, because
// opening and closing a port to test it would reset the clients that are waiting for it. The kernel refuses a port that
// is in use, unless both sides share it (SO_REUSEPORT) and belong to the same user. Only that case is detected here. It
// cannot occur outside Linux, where a single thread binds each port exclusively.

import { lookup } from 'node:dns/promises';
import { readdir, readFile, readlink } from 'node:fs/promises';
import { endianness } from 'node:os';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { addressBytes } from '#proxy/common/primitives/net/ip.ts';

interface Row {
  /** As in /proc/net/tcp6; an IPv4 address is mapped. */
  readonly address: string;
  readonly inode: string;
}

const anyIpv6 = '0'.repeat(32);
const anyIpv4 = tableText('0.0.0.0');
const mapped = anyIpv4.slice(0, 24);
const listening = /^ *\d+: ([\dA-F]+):([\dA-F]{4}) [\dA-F]+:0000 0A \S+ \S+ \S+ +(\d+) +\d+ (\d+) /gm;

/** A snapshot of the machine's listeners, taken on first use. */
export class OtherListeners {
  private rows: Promise<Map<number, Row[]>> | null = null;

  /** Whether another process of this user listens on an overlapping address. A host of `` means all. */
  async have(host: string, port: number): Promise<boolean> {
    if (process.platform !== 'linux') return false;
    this.rows ??= readRows();
    const rows = (await this.rows).get(port);
    if (rows === undefined) return false;
    const address = host === '' ? anyIpv6 : tableText((await lookup(host)).address);
    if (!rows.some((row) => overlaps(row.address, address))) return false;
    // Read our own sockets first, so that a socket that closes meanwhile is in neither list.
    const own = await ownSockets();
    const now = (await readRows()).get(port) ?? [];
    return now.some((row) => overlaps(row.address, address) && !own.has(`socket:[${row.inode}]`));
  }
}

/** Listening sockets of this user, by port. */
async function readRows(): Promise<Map<number, Row[]>> {
  const user = String(process.geteuid?.());
  const rows = new Map<number, Row[]>();
  for (const file of ['tcp', 'tcp6']) {
    for (const [, address = '', port = '', uid, inode = ''] of (await readTable(file)).matchAll(listening)) {
      if (uid !== user) continue;
      const number = Number.parseInt(port, 16);
      const row = { address: address.length === 8 ? mapped + address : address, inode };
      const others = rows.get(number);
      if (others === undefined) rows.set(number, [row]);
      else others.push(row);
    }
  }
  return rows;
}

/** Empty if the system has no such table, for example without IPv6. */
async function readTable(name: string): Promise<string> {
  try {
    return await readFile(`/proc/net/${name}`, 'latin1');
  } catch (error) {
    if (['ENOENT', 'EACCES'].includes(codeOf(error))) return '';
    throw error;
  }
}

/** The `socket:[inode]` of every socket that this process has open, in any thread. */
async function ownSockets(): Promise<Set<string>> {
  const descriptors = await readdir('/proc/self/fd');
  // A descriptor that was closed meanwhile, such as the folder's own, no longer has a link.
  return new Set(await Promise.all(descriptors.map((fd) => readlink(`/proc/self/fd/${fd}`).catch(() => ''))));
}

function overlaps(a: string, b: string): boolean {
  if (a === b || a === anyIpv6 || b === anyIpv6) return true;
  return a.startsWith(mapped) && b.startsWith(mapped) && (a === anyIpv4 || b === anyIpv4);
}

/** The kernel prints an address as four numbers in the machine's byte order. */
function tableText(address: string): string {
  const bytes = addressBytes(address, 16);
  const little = endianness() === 'LE';
  const words = [0, 4, 8, 12].map((at) => (little ? bytes.readUInt32LE(at) : bytes.readUInt32BE(at)));
  return words.map((word) => word.toString(16).toUpperCase().padStart(8, '0')).join('');
}
