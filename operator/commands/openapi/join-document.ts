// Converts a document that is split into several files, or is written in Swagger 2, into a single OpenAPI 3 document. The
// libraries that do this cannot access files or the network: they only see what FolderReader reads.

import { readFile, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { fileURLToPath } from 'node:url';
import { bundle } from '@apidevtools/json-schema-ref-parser';
import { parseDocument, valueAt } from '#operator/features/openapi/compile/document.ts';
import { maxDocumentBytes } from '#operator/resources/named-file.ts';
import { codeOf, messageOf } from '#proxy/common/primitives/errors.ts';
import { isMapping, type Mapping, mappingOf, memberOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import { quoted, sizeText } from '#proxy/common/primitives/text/wording.ts';
import { upgradeSwagger } from './swagger.ts';

/**
 * Matches the parts of a document that the validation of requests does not use, so that broken references there are ignored.
 * The lookbehind excludes properties, schemas and parameters that happen to have the same name, such as `description`.
 */
const unusedPlace =
  /(?<!\/(?:properties|schemas|definitions|parameters|requestBodies|securitySchemes|securityDefinitions))\/(?:responses|callbacks|webhooks|examples?|description|tags|x-(?:code-?[sS]amples|examples?))$/;

/** Returns the document as JSON. `file` is null for standard input. Rejects with a message for the user. */
export async function joinDocument(text: string, file: string | null): Promise<string> {
  const root = mappingOf(parseDocument(text));
  const joined =
    file === null ? root : await withOtherFiles(root, await realpath(path.dirname(file)), path.basename(file));
  if (joined['swagger'] === undefined) return JSON.stringify(joined);
  if (Number(joined['swagger']) !== 2)
    throw new Error(`the version of Swagger is ${JSON.stringify(joined['swagger'])}; expected 2.0`);
  return JSON.stringify(upgradeSwagger(withStableReferences(joined)));
}

async function withOtherFiles(root: Mapping, folder: string, name: string): Promise<Mapping> {
  const reader = new FolderReader(folder);
  const isUnused = (place: string): boolean => unusedPlace.test(place);
  try {
    const joined: unknown = await bundle(path.join(folder, name), root, {
      resolve: {
        file: false,
        http: false,
        folder: { order: 1, canRead: true, read: ({ url }: { url: string }) => reader.read(url) },
      },
      parse: { yaml: false, text: false, binary: false },
      resolveExcludedPathMatcher: isUnused,
      bundle: { excludedPathMatcher: isUnused },
    });
    return mappingOf(joined);
  } catch (error) {
    throw new Error(reader.fault ?? messageOf(error), { cause: error });
  }
}

class FolderReader {
  /** Why the first file could not be read. The library replaces the messages of errors by its own. */
  fault: string | undefined;
  private readonly folder: string;
  private bytes = 0;

  /** `folder` must be a real path without symbolic links, because the real paths of files are compared with it. */
  constructor(folder: string) {
    this.folder = folder;
  }

  /** Returns the content as JSON. */
  async read(location: string): Promise<string> {
    let name = location;
    try {
      const url = new URL(location, 'file:///');
      if (url.protocol !== 'file:' || url.host !== '')
        throw new Error("URLs are never fetched; download it into the document's folder");
      name = path.relative(this.folder, fileURLToPath(url));
      const file = this.inside(await realpath(this.inside(fileURLToPath(url))));
      const found = await stat(file);
      if (!found.isFile()) throw new Error('it is not a file; correct the reference');
      if ((this.bytes += found.size) > maxDocumentBytes)
        throw new Error(`all files together have over ${sizeText(maxDocumentBytes)}; split the API`);
      return JSON.stringify(parseDocument(fileText(await readFile(file))) ?? {});
    } catch (error) {
      const reason = codeOf(error) === 'ENOENT' ? 'there is no such file; correct the reference' : messageOf(error);
      this.fault ??= `cannot follow the reference to ${quoted(name)}: ${reason}`;
      throw error;
    }
  }

  private inside(file: string): string {
    const relative = path.relative(this.folder, file);
    if (relative.split(path.sep)[0] === '..' || path.isAbsolute(relative))
      throw new Error("it is outside of the document's folder; move it there");
    return file;
  }
}

/**
 * Joining inlines a file where it is first used, and points later references to that place. The upgrade from Swagger 2
 * moves and renumbers parameters, but only updates references into `definitions` and `parameters`. So the targets of
 * references into `paths`, or into a part of a parameter, are copied to one of these two sections first.
 */
function withStableReferences(root: Mapping): Mapping {
  const targets = new Map<string, { list: string; name: string; target: Mapping }>();
  const redirect = (key: string, value: unknown): unknown => {
    const reference = key === '$ref' ? textOf(value) : '';
    const target = /^#\/(?:paths\/[^/]+|parameters\/[^/]+)\//.test(reference)
      ? valueAt(root, reference.slice(1))
      : undefined;
    if (!isMapping(target)) return value;
    const { list, name } = targets.getOrInsertComputed(reference, () => ({
      list: typeof memberOf(target, 'in') === 'string' ? 'parameters' : 'definitions',
      name: `joined.${targets.size}`,
      target,
    }));
    return `#/${list}/${name}`;
  };
  const copyOf = (value: Mapping): Mapping => mappingOf(JSON.parse(JSON.stringify(value, redirect)));
  const copy: Record<string, unknown> = { ...copyOf(root) };
  // Copying a target can add further ones, which this loop then visits too.
  for (const { list, name, target } of targets.values())
    copy[list] = { ...mappingOf(copy[list]), [name]: copyOf(target) };
  return copy;
}
