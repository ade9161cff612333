// The form in which a bundled function or filter is stored and sent: one JavaScript module, compressed with gzip. It may end
// with an inline source map, which covers the user's own files but not their packages.

import { SourceMap, type SourceMapPayload } from 'node:module';
import { gunzipSync } from 'node:zlib';
import { isGzip } from '../primitives/content-codings.ts';
import { messageOf } from '../primitives/errors.ts';
import { sizeText } from '../primitives/text/wording.ts';

/** The size limit of a ConfigMap. */
export const maxBundleBytes = 1024 * 1024;
export const maxUnpackedBytes = 16 * 1024 * 1024;

export const sourceMapMark = '\n//# sourceMappingURL=data:application/json;base64,';

/** Line and column, from 1. */
export type Position = readonly [number, number];

export interface SourcePlace {
  readonly file: string;
  readonly line: number;
}

export interface Bundle {
  readonly code: string;
  /** The first of these stack frames that is in one of the user's files. Absent without a source map. */
  readonly placeOf?: (frames: readonly Position[]) => SourcePlace | null;
  /** The npm package that a line of the code comes from, if any. */
  readonly packageAt?: (line: number) => string | undefined;
}

export const isBundle = isGzip;

/** Throws if the bytes are damaged or too large. */
export function unpack(bytes: Uint8Array): Bundle {
  try {
    const text = gunzipSync(bytes, { maxOutputLength: maxUnpackedBytes }).toString();
    const end = text.lastIndexOf(sourceMapMark);
    if (end === -1) return { code: text };
    const json = Buffer.from(text.slice(end + sourceMapMark.length), 'base64').toString();
    // The constructor throws for other values.
    const map = new SourceMap(JSON.parse(json) as SourceMapPayload);
    const code = text.slice(0, end);
    let files: ReturnType<typeof filesIn> | undefined;
    const packageAt = (line: number) => (files ??= filesIn(code)).findLast(({ start }) => start < line)?.owner;
    return { code, placeOf: (frames) => firstPlace(map, frames), packageAt };
  } catch (error) {
    const reason = error instanceof RangeError ? `it has over ${sizeText(maxUnpackedBytes)}` : messageOf(error);
    throw new Error(`the code cannot be unpacked (${reason}); create it with \`easegress bundle\``, { cause: error });
  }
}

/** esbuild begins each file with a comment that has its path. `owner` is the package. */
function filesIn(code: string): { readonly start: number; readonly owner: string | undefined }[] {
  return code.split('\n').flatMap((text, start) => {
    if (!text.startsWith('// ')) return [];
    return [{ start, owner: /^.*node_modules\/((?:@[^/]+\/)?[^/]+)/.exec(text.slice(0, 1000))?.[1] }];
  });
}

function firstPlace(map: SourceMap, frames: readonly Position[]): SourcePlace | null {
  for (const [line, column] of frames) {
    // For a line of a package, this is the last entry before it.
    const entry = map.findEntry(line - 1, column === 0 ? Infinity : column - 1);
    if (
      'originalSource' in entry &&
      entry.generatedLine === line - 1 &&
      !entry.originalSource.includes('node_modules/')
    ) {
      return { file: entry.originalSource, line: entry.originalLine + 1 };
    }
  }
  return null;
}
