// Reads objects once from files, folders and standard input, in Kubernetes or Easegress format, as the file source
// does. Paths are reported as the user typed them.

import { realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { FileTable, aboutFile } from '#operator/control/sources/file-table.ts';
import {
  listFolder,
  readManifest,
  type FileProblem,
  type FileText,
} from '#operator/control/sources/manifest-folder.ts';
import { readNamedFiles } from '#operator/control/sources/named-files.ts';
import type { ObjectEvent } from '#operator/control/sources/object-event.ts';
import { decodeText } from '#operator/resources/yaml/text.ts';
import { maxFileBytes } from '#operator/resources/yaml/yaml.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { addAll } from '#proxy/common/primitives/collections.ts';
import { sizeText } from '#proxy/common/primitives/text/wording.ts';
import type { Terminal } from '../terminal.ts';

export async function readPlaces(
  places: readonly string[],
  { stdin }: Pick<Terminal, 'stdin'>,
  { portable = false } = {},
): Promise<readonly ObjectEvent[]> {
  const table = new FileTable(kinds);
  const events: ObjectEvent[] = [];
  // `./a.yaml` and `a.yaml` are the same file.
  for (const place of new Set(places.map((typed) => path.normalize(typed)))) {
    const read = place === '-' ? table.update('-', textOf(await stdin())) : await readPlace(table, place);
    addAll(events, read.length > 0 || states(table, place) ? read : nothingIn(place));
    addAll(events, await readNamedFiles(read, place === '-' ? '.' : place, { kinds, portable }));
  }
  return events;
}

/** A file that was already read through another path does not count as empty. */
function states(table: FileTable, place: string): boolean {
  const below = path.join(place, '-').slice(0, -1);
  return [...table.places].some((file) => (file === place || file.startsWith(below)) && table.states(file));
}

/** Otherwise a wrong folder, or a pipe whose producer failed, would look like success. */
function nothingIn(place: string): ObjectEvent[] {
  const message = 'it contains no objects; correct the path after -f (in a folder, *.yaml, *.yml and *.json are read)';
  return [{ type: 'diagnostics', place, diagnostics: [aboutFile(place, { code: 'FileUnreadable', message })] }];
}

function textOf(bytes: Buffer): FileText | FileProblem {
  if (bytes.length <= maxFileBytes) return decodeText(bytes);
  return { code: 'FileTooLarge', message: `standard input has more than ${sizeText(maxFileBytes)}; split it` };
}

async function readPlace(table: FileTable, place: string): Promise<ObjectEvent[]> {
  const real = await realpath(place).catch(() => null);
  if (real === null) return told(table, place, missing);
  if (!(await stat(real)).isDirectory()) {
    return told(table, place, (await readManifest(path.dirname(real), path.basename(real))).contents);
  }
  const { files, problems } = await listFolder(real);
  const events: ObjectEvent[] = [];
  for (const file of files) {
    const { contents } = await readManifest(real, file);
    addAll(events, told(table, path.join(place, file), contents));
  }
  for (const [where, problem] of problems) {
    const at = path.join(place, where);
    events.push({ type: 'diagnostics', place: at, diagnostics: [aboutFile(at, problem)] });
  }
  return events;
}

const missing: FileProblem = { code: 'FileUnreadable', message: 'it does not exist; correct the path after -f' };

function told(table: FileTable, place: string, contents: FileText | FileProblem | null): ObjectEvent[] {
  return table.update(place, contents ?? missing);
}
