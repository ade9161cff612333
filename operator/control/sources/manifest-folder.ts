// Lists and reads manifests defensively: their number, depth and size are bounded, and pipes, devices and links out of
// the folder are excluded. Names that begin with a dot are skipped, because Kubernetes uses them in mounted ConfigMaps
// (`web.yaml` links to `..data/web.yaml`) and editors for their copies. So are the files of npm and TypeScript.

import { constants, type BigIntStats } from 'node:fs';
import { lstat, open, readdir, realpath } from 'node:fs/promises';
import path from 'node:path';
import { decodeText } from '#operator/resources/yaml/text.ts';
import { maxFileBytes, type YamlText } from '#operator/resources/yaml/yaml.ts';
import { codeOf, messageOf } from '#proxy/common/primitives/errors.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';

export const maxFiles = 50_000;
export const maxDepth = 32;

export interface FileProblem {
  readonly code: 'FileUnreadable' | 'FileTooLarge' | 'InvalidYaml' | 'PastedCharacter' | 'RepeatedKey';
  /** One-based. Absent if the problem concerns the whole file. */
  readonly line?: number;
  readonly message: string;
}

export interface FolderListing {
  /** Relative to the root, sorted. */
  readonly files: readonly string[];
  /** Absolute. */
  readonly folders: readonly string[];
  /** Unreadable folders, relative (`` = the root). Their previous contents do not count as removed. */
  readonly unread: readonly string[];
  /** By place. */
  readonly problems: ReadonlyMap<string, FileProblem>;
}

const projectFile =
  /^(?:package|package-lock|npm-shrinkwrap|[jt]sconfig(?:\..+)?)\.json$|^pnpm-(?:lock|workspace)\.yaml$/;

export function isManifest(name: string): boolean {
  return !name.startsWith('.') && /\.(?:ya?ml|json)$/i.test(name) && !projectFile.test(name);
}

/** A manifest can have the name of a project's file, such as `package.json` for a service that tracks packages. */
async function hasKind(root: string, relative: string): Promise<boolean> {
  const { contents } = await readManifest(root, relative);
  return contents !== null && 'text' in contents && /(?<![\w/-])kind["']?\s*:\s*["']?[A-Z]/.test(contents.text);
}

export async function listFolder(root: string, isWanted = isManifest): Promise<FolderListing> {
  const files: string[] = [];
  const folders: string[] = [];
  const unread: string[] = [];
  const problems = new Map<string, FileProblem>();
  const waiting: string[] = [''];
  let left = 0;
  for (let folder = waiting.shift(); folder !== undefined; folder = waiting.shift()) {
    const absolute = path.join(root, folder);
    try {
      folders.push(absolute);
      // Sorted, so that the limit always cuts off the same entries.
      const entries = (await readdir(absolute, { withFileTypes: true })).toSorted((a, b) => (a.name < b.name ? -1 : 1));
      for (const entry of entries) {
        const relative = path.join(folder, entry.name);
        if (entry.name.startsWith('.') || entry.name === 'node_modules') continue;
        if (entry.isDirectory()) {
          if (relative.split(path.sep).length >= maxDepth || waiting.length >= maxFiles) left++;
          else waiting.push(relative);
        } else if (isWanted(entry.name) || (projectFile.test(entry.name) && (await hasKind(root, relative)))) {
          if (files.length < maxFiles) files.push(relative);
          else left++;
        } else if (entry.isSymbolicLink() && !(await leadsInside(root, path.join(absolute, entry.name)))) {
          problems.set(relative, {
            code: 'FileUnreadable',
            message: 'the link points outside the folder and is not followed; copy its target into the folder',
          });
        }
      }
    } catch (error) {
      if (folder === '' || codeOf(error) !== 'ENOENT') unread.push(folder);
      problems.set(folder === '' ? '.' : folder, { code: 'FileUnreadable', message: reasonOf(error) });
    }
  }
  if (left > 0) {
    const message = `${left} more files or folders are not read; a folder may contain ${maxFiles} manifests, ${maxDepth} levels deep`;
    problems.set('.', { code: 'FileUnreadable', message });
  }
  return { files: files.toSorted(), folders, unread, problems };
}

export interface FileText {
  readonly text: string;
  /** The documents to use, if the caller has parsed the text and left some out. */
  readonly yaml?: YamlText;
}

export interface SignedContents {
  /** Changes whenever the contents may have changed. */
  readonly signature: string;
  /** The text, what is wrong with it, or null when the file is gone. */
  readonly contents: FileText | FileProblem | null;
}

export async function readManifest(root: string, relative: string): Promise<SignedContents> {
  const { signature, contents } = await readInside(root, relative);
  return { signature, contents: Buffer.isBuffer(contents) ? decodeText(contents) : contents };
}

/** The signature is taken before the contents are read, so a change in between is detected later. */
export async function readInside(
  root: string,
  relative: string,
  maxBytes = maxFileBytes,
): Promise<{ readonly signature: string; readonly contents: Buffer | FileProblem | null }> {
  const absolute = path.join(root, relative);
  let signature = '';
  try {
    const itself = await lstat(absolute, { bigint: true });
    const real = itself.isSymbolicLink() ? await realpath(absolute) : '';
    signature = signed(real, real === '' ? itself : await lstat(real, { bigint: true }));
    if (real !== '' && !isInside(root, real)) {
      const message = 'the link points outside the folder; copy the file into it';
      return { signature, contents: { code: 'FileUnreadable', message } };
    }
    return { signature, contents: await readBytes(real === '' ? absolute : real, maxBytes) };
  } catch (error) {
    if (codeOf(error) !== 'ENOENT')
      return { signature, contents: { code: 'FileUnreadable', message: reasonOf(error) } };
    const dangling = await isThere(absolute);
    return {
      signature,
      contents: dangling
        ? { code: 'FileUnreadable', message: 'the target of the link does not exist; correct or remove the link' }
        : null,
    };
  }
}

async function readBytes(real: string, maxBytes: number): Promise<Buffer | FileProblem> {
  // Non-blocking, because opening a pipe would wait for a writer. Links are no longer followed here.
  const handle = await open(real, constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOFOLLOW);
  try {
    const stat = await handle.stat();
    if (!stat.isFile()) return { code: 'FileUnreadable', message: 'it is not a regular file; replace it with one' };
    if (stat.size > maxBytes) return tooLarge(stat.size, maxBytes);
    const bytes = Buffer.allocUnsafe(stat.size);
    let length = 0;
    while (length < bytes.length) {
      const { bytesRead } = await handle.read(bytes, length, bytes.length - length, length);
      if (bytesRead === 0) break;
      length += bytesRead;
    }
    return bytes.subarray(0, length);
  } finally {
    await handle.close();
  }
}

/** The same signature as readManifest returns; `` if the file is missing or inaccessible. */
export async function signatureOf(absolute: string): Promise<string> {
  try {
    const itself = await lstat(absolute, { bigint: true });
    const real = itself.isSymbolicLink() ? await realpath(absolute) : '';
    return signed(real, real === '' ? itself : await lstat(real, { bigint: true }));
  } catch {
    return ''; // reading it says why
  }
}

function signed(real: string, { ino, size, mtimeNs, ctimeNs }: BigIntStats): string {
  return `${real} ${ino} ${size} ${mtimeNs} ${ctimeNs}`;
}

function tooLarge(size: number, maxBytes: number): FileProblem {
  const mib = (size / 1024 / 1024).toFixed(1);
  return {
    code: 'FileTooLarge',
    message: `the file has ${mib} MiB; at most ${sizeText(maxBytes)} are allowed; split it`,
  };
}

async function isThere(absolute: string): Promise<boolean> {
  try {
    await lstat(absolute);
    return true;
  } catch {
    return false; // gone, or its folder is
  }
}

async function leadsInside(root: string, link: string): Promise<boolean> {
  try {
    return isInside(root, await realpath(link));
  } catch {
    return true; // a dangling link that is no manifest concerns nobody
  }
}

export function isInside(root: string, real: string): boolean {
  return real === root || real.startsWith(root.endsWith(path.sep) ? root : root + path.sep);
}

const mayNotRead = 'the process may not read it; change its permissions';

function reasonOf(error: unknown): string {
  const code = codeOf(error);
  const reasons: Readonly<Record<string, string>> = {
    EACCES: mayNotRead,
    EPERM: mayNotRead,
    ELOOP: 'its links form a loop; correct or remove one',
    ENXIO: 'it is not a regular file; replace it with one',
    EISDIR: 'it is a folder',
    ENOENT: 'it does not exist',
  };
  return reasons[code] ?? messageOf(error);
}
