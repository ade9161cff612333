// Translates a stack to lines of the source. The bundle has a source map beside each chunk. A map is only read while a
// stack is translated, so the maps cost no memory until a bug happens.

import { readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload, type SourceOrigin } from 'node:module';
import path from 'node:path';
import { fileURLToPath } from 'node:url';

/** Replaces positions in the bundle with positions in the source files. Other frames stay unchanged. */
export function sourceFrames(frames: readonly string[], bundle = path.dirname(import.meta.dirname)): string[] {
  const maps = new Map<string, SourceMap | null>();
  const translate = (place: string, url: string, line: string, column: string): string => {
    if (!maps.has(url)) maps.set(url, readMap(url, bundle));
    const origin: Partial<SourceOrigin> = maps.get(url)?.findOrigin(Number(line), Number(column)) ?? {};
    return origin.fileName === undefined ? place : `${origin.fileName}:${origin.lineNumber}:${origin.columnNumber}`;
  };
  return frames.map((frame) => frame.replace(/(file:\/\/\S+\.js):(\d+):(\d+)/, translate));
}

function readMap(url: string, bundle: string): SourceMap | null {
  try {
    const file = fileURLToPath(url);
    if (!file.startsWith(bundle + path.sep)) return null;
    // The cast is safe, because our own build wrote the map.
    return new SourceMap(JSON.parse(readFileSync(`${file}.map`, 'utf8')) as SourceMapPayload);
  } catch {
    // A library or a user's module has no map.
    return null;
  }
}
