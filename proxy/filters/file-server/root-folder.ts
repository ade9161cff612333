// The folder that a FileServer serves, and the only place that opens its files. A path is checked after opening,
// against the real location of the opened file. Neither `..` nor a symbolic link can escape the folder, even if the
// link is replaced concurrently.

import { constants } from 'node:fs';
import { type FileHandle, open, readlink, realpath } from 'node:fs/promises';
import path from 'node:path';
import { codeOf } from '#proxy/common/primitives/errors.ts';

export interface OpenFile {
  readonly handle: FileHandle;
  /** The real path on disk, with symbolic links resolved. */
  readonly place: string;
  readonly size: number;
  /** Milliseconds since 1970; null if the file only has a placeholder timestamp. */
  readonly modified: number | null;
  /** Changes on every write or replacement, even with the same time and size. Differs between machines. */
  readonly version: string;
}

/** Reproducible builds date all files to 1970, 1980 (ZIP, buildpacks) or 1985 (npm). */
const firstRealTime = Date.UTC(1986, 0);

/** `outside`: a link leads out of the folder; `denied`: the proxy may not read it. */
export type NoFile = 'missing' | 'folder' | 'outside' | 'denied';

/** The folder itself cannot be used. The message is for logs. */
export class RootError extends Error {}

export class RootFolder {
  private readonly configuredPath: string;
  private readonly allowed: readonly string[] | null;

  /** `allowed`: folders that the root must be inside; null allows any. Throws a RootError. */
  constructor(root: string, allowed: readonly string[] | null) {
    this.configuredPath = path.resolve(root);
    this.allowed = allowed?.map((folder) => path.resolve(folder)) ?? null;
    if (this.allowed?.some((folder) => isWithin(folder, this.configuredPath)) === false) throw forbidden(root);
  }

  /** The current real path of the folder. It may be a link that the next release replaces. */
  async locate(): Promise<string> {
    const real = await this.realPath(this.configuredPath);
    if (this.allowed === null) return real;
    // An allowed folder that does not exist is ignored.
    const folders = await Promise.allSettled(this.allowed.map((folder) => realpath(folder)));
    if (folders.some((found) => found.status === 'fulfilled' && isWithin(found.value, real))) return real;
    throw forbidden(this.configuredPath);
  }

  private async realPath(folder: string): Promise<string> {
    try {
      return await realpath(folder);
    } catch (error) {
      throw new RootError(`the folder ${folder} cannot be read (${codeOf(error)})`, { cause: error });
    }
  }
}

/** `root` is what locate() returned, `below` begins with `/`. The caller closes the file. */
export async function openFile(root: string, below: string): Promise<OpenFile | NoFile> {
  let handle: FileHandle;
  try {
    // Opening a pipe would otherwise wait for its writer.
    handle = await open(path.join(root, below), constants.O_RDONLY | constants.O_NONBLOCK);
  } catch (error) {
    return refusalOf(error);
  }
  try {
    const place = await placeOf(handle, path.join(root, below));
    const stats = await handle.stat();
    const refusal = !isWithin(root, place)
      ? 'outside'
      : stats.isFile()
        ? null
        : stats.isDirectory()
          ? 'folder'
          : 'denied';
    if (refusal === null) {
      const { dev, ino, size, mtimeMs, ctimeMs } = stats;
      const version = `${dev} ${ino} ${size} ${mtimeMs} ${ctimeMs}`;
      return { handle, place, size, modified: mtimeMs < firstRealTime ? null : mtimeMs, version };
    }
    await handle.close();
    return refusal;
  } catch (error) {
    await handle.close();
    return refusalOf(error);
  }
}

/** Linux reports the open file's real path. Elsewhere, a link replaced meanwhile could give a wrong result. */
async function placeOf(handle: FileHandle, opened: string): Promise<string> {
  return process.platform === 'linux' ? readlink(`/proc/self/fd/${handle.fd}`) : realpath(opened);
}

/** Rethrows any other error, such as a disk failure. */
function refusalOf(error: unknown): NoFile {
  const code = codeOf(error);
  if (code === 'ENOENT' || code === 'ENOTDIR' || code === 'ENAMETOOLONG' || code === 'ELOOP') return 'missing';
  if (code === 'EACCES' || code === 'EPERM' || code === 'ENXIO') return 'denied';
  throw error;
}

export function isWithin(folder: string, place: string): boolean {
  return place === folder || place.startsWith(folder.endsWith('/') ? folder : `${folder}/`);
}

function forbidden(root: string): RootError {
  return new RootError(
    `\`root\`: the folder ${root} may not be served; use one below a folder in \`--file-roots\` (chart: \`proxy.extraArgs\`), or add it there`,
  );
}
