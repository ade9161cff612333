// The files of the console's page, for the console's server. They hold no data, so they need no login.

import path from 'node:path';
import { gzipSync } from 'node:zlib';

export interface PageFile {
  readonly type: string;
  readonly text: string;
  readonly gzipped?: Buffer;
}

/** The texts of the built page as JSON. Only the bundle defines it (hack/build/bundle.ts). */
declare const bundledConsolePage: string | undefined;

const types: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
};

/** Keyed by URL path. When the program runs from source, each call builds the page. */
export async function loadPageFiles(): Promise<ReadonlyMap<string, PageFile>> {
  const texts =
    typeof bundledConsolePage === 'string'
      ? (JSON.parse(bundledConsolePage) as Readonly<Record<string, string>>)
      : (await (await import('./page-build.ts')).buildPage()).texts;
  return new Map(
    Object.entries(texts).map(([name, text]) => [
      name === 'index.html' ? '/' : `/${name}`,
      { type: `${types[path.extname(name)]}; charset=utf-8`, text, gzipped: gzipSync(text) },
    ]),
  );
}
