// Writes files atomically, so that a crash, a power failure or a full disk leaves either the old or the new content.
// The content goes to a temporary file (the draft), which is flushed and renamed; then the folder is flushed. Missing
// folders are created with access for this user only.

import { randomUUID } from 'node:crypto';
import { constants, copyFile, link, mkdir, open, rename, rm } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { codeOf } from '#proxy/common/primitives/errors.ts';

/** Pieces are written one at a time, so a generator of a large file does not block the event loop. */
type Content = string | Iterable<string | Uint8Array>;

interface WriteOptions {
  /** By default, only this user may read the file. */
  readonly mode?: number;
  /** Tests simulate a full disk with this. */
  readonly open?: (file: string, flags: string, mode: number) => ReturnType<typeof open>;
}

/** Calls for one file must not overlap: they share a draft, so that crashes leave at most one behind. */
export function replaceFile(file: string, content: Content, options: WriteOptions = {}): Promise<void> {
  return write(file, content, { ...options, suffix: 'new', publish: rename });
}

/** Creates the file, or returns false if it exists. If several threads or processes race, exactly one succeeds. */
export async function createFile(file: string, content: Content, makeLink = link): Promise<boolean> {
  let isCreated = true;
  // Unlike a rename, a link never replaces a file. SMB and FAT have no hard links, so they get a copy, which is not atomic.
  const publish: typeof rename = (draft) =>
    makeLink(draft, file)
      .catch(() => copyFile(draft, file, constants.COPYFILE_EXCL))
      .catch((error: unknown) => {
        if (codeOf(error) !== 'EEXIST') throw error;
        isCreated = false;
      });
  await write(file, content, { suffix: randomUUID(), publish });
  return isCreated;
}

async function write(
  file: string,
  content: Content,
  options: WriteOptions & { readonly suffix: string; readonly publish: typeof rename },
): Promise<void> {
  const folder = dirname(file);
  // The leading dot hides the draft from a gateway that watches the folder. File names are limited to 255 bytes.
  const draft = join(folder, `.${basename(file).slice(-200)}.${options.suffix}`);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await rm(draft, { force: true });
  try {
    {
      await using handle = await (options.open ?? open)(draft, 'ax', options.mode ?? 0o600);
      for (const piece of typeof content === 'string' ? [content] : content) await handle.appendFile(piece);
      await handle.datasync();
    }
    await options.publish(draft, file);
  } finally {
    await rm(draft, { force: true });
  }
  // Windows and some network file systems cannot flush a folder. The file is complete either way.
  await flush(folder).catch(() => undefined);
}

async function flush(folder: string): Promise<void> {
  await using handle = await open(folder);
  await handle.sync();
}
