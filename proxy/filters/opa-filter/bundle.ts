// Reads the output of `opa build -t wasm`: a gzipped tar archive with the compiled policy and its data.

import { gunzipSync } from 'node:zlib';
import { codeOf } from '#proxy/common/primitives/errors.ts';

export interface Bundle {
  readonly module: Buffer;
  /** JSON; null if the bundle has no data. */
  readonly data: Buffer | null;
}

export class BundleError extends Error {}

/** Maximum unpacked size in bytes. */
const maxBytes = 32 * 1024 * 1024;

/** Accepts a bundle, or a bare compiled policy. */
export function readBundle(bytes: Buffer): Bundle {
  if (isModule(bytes)) return { module: bytes, data: null };
  const files = filesIn(unpack(bytes));
  const module = files.get('policy.wasm');
  if (module === undefined || !isModule(module)) {
    throw new BundleError('the bundle has no policy.wasm; build it with `opa build -t wasm`');
  }
  return { module, data: files.get('data.json') ?? null };
}

function isModule(bytes: Buffer): boolean {
  return bytes.toString('latin1', 0, 4) === '\0asm';
}

function unpack(bytes: Buffer): Buffer {
  try {
    return gunzipSync(bytes, { maxOutputLength: maxBytes });
  } catch (error) {
    if (codeOf(error) === 'ERR_BUFFER_TOO_LARGE') {
      throw new BundleError(`the bundle has more than ${maxBytes} bytes when unpacked`, { cause: error });
    }
    const message =
      bytes[0] === 0x1f
        ? 'the bundle is damaged; build it again with `opa build -t wasm -e http/allow policy.rego`'
        : 'the policy has not been compiled; the condition ResolvedRefs has the reason';
    throw new BundleError(message, { cause: error });
  }
}

/** The regular files of an archive (POSIX ustar), by name without the leading slash. */
function filesIn(archive: Buffer): Map<string, Buffer> {
  const files = new Map<string, Buffer>();
  for (let at = 0; at + 512 <= archive.length;) {
    const field = (start: number, length: number): string =>
      archive.toString('latin1', at + start, at + start + length).replace(/\0.*$/s, '');
    const name = field(0, 100);
    if (name === '') break;
    const size = Number.parseInt(field(124, 12), 8);
    const start = at + 512;
    if (Number.isNaN(size) || start + size > archive.length) throw new BundleError('the bundle is incomplete');
    files.set(name.replace(/^\.?\/+/, ''), archive.subarray(start, start + size));
    at = start + Math.ceil(size / 512) * 512;
  }
  return files;
}
