// The Linux system calls that Node lacks. This is the only module that uses `node:ffi`, which is experimental, and the
// descriptors of sockets, which are private. Its test fails if a release of Node changes either.

import { closeSync, writeSync } from 'node:fs';
import type { Socket } from 'node:net';
import { getSystemErrorName } from 'node:util';

export interface SystemCalls {
  /** getsockopt(2) into `value`. Returns false if it fails, or if the socket is closed. */
  readSocketOption(socket: Socket, level: number, option: number, value: Buffer): boolean;
  /** Sends one datagram to the kernel, and returns the replies. Throws an error with the `code` of a failed call. */
  askNetlink(protocol: number, request: Buffer): Buffer[];
}

const AF_NETLINK = 16;
const SOCK_RAW = 3;
const MSG_DONTWAIT = 0x40;

/** Binds the calls from libc. Throws on systems other than Linux, and if Node lacks `node:ffi`. */
export function loadSystemCalls(): SystemCalls {
  const ffi = process.platform === 'linux' ? loadFfi() : undefined;
  if (ffi === undefined) throw new Error(`Node ${process.version} on ${process.platform} has no usable node:ffi`);
  const { functions: libc } = ffi.dlopen(null, {
    getsockopt: { arguments: ['int32', 'int32', 'int32', 'pointer', 'pointer'], return: 'int32' },
    socket: { arguments: ['int32', 'int32', 'int32'], return: 'int32' },
    recv: { arguments: ['int32', 'pointer', 'uint64', 'int32'], return: 'int64' },
    __errno_location: { return: 'pointer' },
  });
  const errno = libc['__errno_location']();
  const length = new Uint32Array(1);
  const lengthBytes = Buffer.from(length.buffer);
  return {
    readSocketOption(socket, level, option, value) {
      length[0] = value.length;
      return libc.getsockopt(descriptorOf(socket), level, option, value, lengthBytes) === 0;
    },
    askNetlink(protocol, request) {
      const descriptor = libc.socket(AF_NETLINK, SOCK_RAW, protocol);
      if (descriptor < 0) throw systemError(-ffi.getInt32(errno), 'cannot open a netlink socket');
      try {
        // The kernel handles the request within this call, so all replies are queued afterwards.
        writeSync(descriptor, request);
        const replies: Buffer[] = [];
        for (;;) {
          const reply = Buffer.alloc(8192);
          const size = Number(libc.recv(descriptor, reply, BigInt(reply.length), MSG_DONTWAIT));
          if (size <= 0) return replies;
          replies.push(reply.subarray(0, size));
        }
      } finally {
        closeSync(descriptor);
      }
    },
  };
}

/** Returns the memory that glibc keeps after free() to the system. Does nothing without glibc or `node:ffi`. */
export function releaseFreedMemory(): void {
  try {
    loadFfi()
      ?.dlopen(null, { malloc_trim: { arguments: ['uint64'], return: 'int32' } })
      .functions.malloc_trim(0n);
  } catch {
    // Other C libraries lack this function.
  }
}

/** Builds an error with a `code` such as `EPERM` from a negated errno, as libuv and netlink report it. */
export function systemError(errno: number, what: string): Error {
  const code = getSystemErrorName(errno);
  return Object.assign(new Error(`${what}: ${code}`), { code });
}

/** Loads `node:ffi` without Node's warning about experimental modules, on which users cannot act. */
function loadFfi(): typeof import('node:ffi') | undefined {
  const emitWarning: unknown = Reflect.get(process, 'emitWarning');
  process.emitWarning = () => {};
  try {
    return process.getBuiltinModule('node:ffi');
  } finally {
    Reflect.set(process, 'emitWarning', emitWarning);
  }
}

function descriptorOf(socket: Socket): number {
  const handle = Reflect.get(socket, '_handle') as { readonly fd?: number } | null;
  return handle?.fd ?? -1;
}
