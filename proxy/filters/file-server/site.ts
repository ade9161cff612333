// From the path of a request to a file: what may be read, which files are tried, and in which coding.
//
//   path ─▶ rewrite ─▶ tryFiles ─▶ hidden? ─▶ index ─▶ precompressed ─▶ open ─▶ memory, or a handle for this request
//    400                              403                                  404

import type { FileHandle } from 'node:fs/promises';
import { negotiate } from '#proxy/common/primitives/net/negotiate.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import { beginEffort, compile, type Regexp } from '#proxy/common/primitives/text/regexp.ts';
import type { Glob } from '#proxy/toolkit/fields/glob.ts';
import { FileMemory, type FoundFile } from './file-memory.ts';
import { FileTags, tagOf } from './file-tags.ts';
import type { FolderSpelling } from './folder-redirect.ts';
import type { GatewayFiles } from './gateway-files.ts';
import { globOf, HiddenFiles } from './hidden.ts';
import { isAsset, mediaTypeOf } from './media-types.ts';
import { openFile, type NoFile, type OpenFile, type RootFolder } from './root-folder.ts';
import { codings, type FileCoding, type FileServerSpec, responseOf, rewriteOf, wordsOf } from './schema.ts';

/** Either the content is in memory, or the file is open and the receiver must close it. */
export interface Served {
  readonly file: FoundFile;
  readonly data: Buffer | null;
  readonly handle: FileHandle | null;
}

export interface Refusal {
  readonly status: number;
  /** For the client. */
  readonly message: string;
  /** For the access log. */
  readonly reason: string;
  /** The path is a folder without an index. */
  readonly folder?: 'bare';
  /** Request header that the refusal depends on. */
  readonly vary?: string;
}

export interface Lookup {
  /** Identifies all other fields; memory.recall() finds the result by it. */
  readonly key: string;
  readonly target: string;
  readonly accepted: readonly FileCoding[];
  /** A missing file gets 404 instead of the application's page. */
  readonly skipsAppPage: boolean;
}

interface SiteParts {
  readonly root: RootFolder;
  readonly gatewayFiles: GatewayFiles;
  readonly now: () => number;
}

const usualLimits = { size: 16 * 1024 * 1024, fileSize: 64 * 1024, ttlMs: 600_000 };

export class Site {
  readonly memory: FileMemory;
  readonly rewrite: { readonly match: Regexp; readonly replacement: string } | null;
  /** Codings of precompressed files, in order of preference. */
  private readonly precompressed: readonly FileCoding[];
  private readonly tags = new FileTags();
  private readonly root: RootFolder;
  private readonly gatewayFiles: GatewayFiles;
  private readonly spec: FileServerSpec;
  private readonly tries: readonly string[];
  /** The entry of `tryFiles` that is the page of a single-page application. */
  private readonly appPage: string | undefined;
  private readonly lastly: Refusal;
  private readonly hidden: HiddenFiles;
  private readonly maxAges: readonly {
    readonly globs: readonly (readonly [Glob, boolean])[];
    readonly seconds: number;
  }[];

  constructor(spec: FileServerSpec, { root, gatewayFiles, now }: SiteParts) {
    const { cache, hidden, rewrite = '', tryFiles } = spec;
    this.spec = spec;
    this.root = root;
    this.gatewayFiles = gatewayFiles;
    this.memory = new FileMemory(
      cache === undefined
        ? usualLimits
        : { size: cache.bufferPoolSize, fileSize: cache.bufferPoolMaxFileSize, ttlMs: cache.bufferPoolTTL * 1000 },
      now,
    );
    this.precompressed = wordsOf(spec.precompressed).map((name) => codings[name] as FileCoding);
    this.tries = tryFiles.filter((entry) => !entry.startsWith('='));
    this.appPage = this.tries.find((entry, at) => at > 0 && !entry.includes('{path}') && isPage(entry));
    const fallback = tryFiles.map(responseOf).find((response) => response !== null);
    this.lastly = fallback === undefined ? notFound : { ...fallback, reason: 'none of `tryFiles` exists' };
    const { match, replacement } = rewriteOf(rewrite);
    this.rewrite = rewrite === '' ? null : { match: compile(match), replacement };
    this.hidden = new HiddenFiles(hidden);
    this.maxAges = (cache?.cacheFileExtensionFilters ?? []).map(({ pattern, etagMaxAge }) => ({
      globs: pattern.map((one) => [globOf(one), one.includes('/')] as const),
      seconds: etagMaxAge,
    }));
  }

  /**
   * Pages that are still open request the scripts of the previous release. They must get 404 and not HTML, which
   * browsers cannot run and CDNs would cache. A route of the application may also end in `.js`, but browsers accept
   * HTML for such routes.
   */
  skipsAppPage(target: string, headers: HeaderList): boolean {
    return this.appPage !== undefined && isAsset(target) && headers.get('accept')?.includes('text/html') !== true;
  }

  async find({ key, target, accepted, skipsAppPage }: Lookup): Promise<Served | Refusal> {
    const asked = decodedPathOf(target);
    if (!isPlain(asked)) return unsafe;
    const root = await this.root.locate();
    const path = this.rewritten(asked);
    let { lastly } = this;
    for (const entry of this.tries.length === 0 ? ['{path}', '{path}/'] : this.tries) {
      if (skipsAppPage && entry === this.appPage) return missingAsset;
      const below = `/${entry.replaceAll('{path}', () => path)}`.replace(/\/{2,}/g, '/');
      if (!isPlain(below)) return unsafe;
      const isFolder = below.endsWith('/');
      const folder = !isFolder || !/\{path\}\/?$/.test(entry) ? null : path.endsWith('/') ? 'slashed' : 'bare';
      for (const name of isFolder ? this.spec.index.map((index) => below + index) : [below]) {
        if (this.isHidden(root, name)) {
          // A name that the client did not request, such as `/docs/.html` for `{path}.html`, is only skipped.
          if (name === below && entry.endsWith('{path}')) return hidden;
          if (this.isHidden(root, path)) return hidden;
          continue;
        }
        const found = await this.open({ root, name, key, accepted, folder });
        if (typeof found !== 'string') return found;
        if (found === 'hidden') return hidden;
        if (found === 'outside' || found === 'denied') return unreadable[found];
        if (found === 'folder' && !isFolder && this.tries.length === 0) lastly = { ...notFound, folder: 'bare' };
      }
      if (this.tries.length === 0 && lastly.folder === undefined) break;
    }
    return lastly;
  }

  /** The acceptable codings in `precompressed`, best first. Tools without Accept-Encoding rarely decompress. */
  acceptedCodings(headers: HeaderList): FileCoding[] {
    const { precompressed } = this;
    if (precompressed.length === 0) return [];
    const offered = precompressed.map(({ name }) => name);
    return negotiate(headers.getAll('accept-encoding').join(','), offered).map((name) => codings[name] as FileCoding);
  }

  private rewritten(path: string): string {
    if (this.rewrite === null) return path;
    beginEffort();
    return this.rewrite.match.replaceAll(path, this.rewrite.replacement);
  }

  private isHidden(root: string, path: string): boolean {
    const names = path.split('/').slice(1);
    if (!this.spec.dotfiles && names.some((name, at) => name.startsWith('.') && (at > 0 || name !== '.well-known'))) {
      return true;
    }
    return this.hidden.matches(root, path);
  }

  private async open(wanted: Wanted): Promise<Served | Refusal | NoFile | 'hidden'> {
    const { root, name, accepted } = wanted;
    let missing: NoFile = 'missing';
    for (const coding of [...accepted, null]) {
      const extension = coding?.extension ?? '';
      if (await this.hidden.matchesAlias(root, name, extension)) return 'hidden';
      const file = await openFile(root, name + extension);
      if (typeof file !== 'string') return this.serve(file, wanted, coding);
      missing = file;
    }
    return missing;
  }

  private async serve(open: OpenFile, wanted: Wanted, coding: FileCoding | null): Promise<Served | Refusal> {
    const { root, name, key, folder } = wanted;
    const { handle, ...fields } = open;
    const described = (etag: string): FoundFile => ({
      ...fields,
      folder,
      headers: this.headersOf(open, { name, coding, etag }),
    });
    let staysOpen = false;
    try {
      if (await this.gatewayFiles.include(open, root)) return ofGateway;
      if (!this.memory.takes(open.size)) {
        const file = described(await this.tags.of(open));
        staysOpen = true;
        return { file, data: null, handle };
      }
      const id = `${coding?.name ?? ''} ${folder ?? ''} ${name} ${open.place}`;
      let file = this.memory.find(id, open.version);
      let data = file?.data ?? null;
      if (file === null || data === null) {
        data = await handle.readFile();
        // The file may have grown since it was opened.
        file = { ...described(tagOf(data)), size: data.length, data, usedAt: 0 };
      }
      this.memory.keep(key, id, file);
      return { file, data, handle: null };
    } finally {
      if (!staysOpen) await handle.close();
    }
  }

  private headersOf(file: OpenFile, { name, coding, etag }: Described): HeaderList {
    const headers = new HeaderList();
    headers.appendValid('Content-Type', mediaTypeOf(name));
    headers.appendValid('ETag', `"${etag}"`);
    if (file.modified !== null) headers.appendValid('Last-Modified', new Date(file.modified).toUTCString());
    headers.appendValid('Accept-Ranges', 'bytes');
    const maxAge = this.maxAges.find(({ globs }) =>
      globs.some(([glob, whole]) => glob(whole ? file.place : name.slice(name.lastIndexOf('/') + 1))),
    );
    if (maxAge !== undefined) headers.appendValid('Cache-Control', `public, max-age=${maxAge.seconds}`);
    // Browsers would otherwise guess a lifetime, and keep a page whose scripts the next release deletes.
    else if (this.appPage !== undefined && isPage(name)) headers.appendValid('Cache-Control', 'no-cache');
    if (coding !== null) headers.appendValid('Content-Encoding', coding.name);
    if (this.precompressed.length > 0) headers.appendValid('Vary', 'Accept-Encoding');
    return headers;
  }
}

interface Wanted {
  readonly root: string;
  /** Path relative to `root`. */
  readonly name: string;
  readonly key: string;
  readonly accepted: readonly FileCoding[];
  readonly folder: FolderSpelling | null;
}

interface Described {
  readonly name: string;
  readonly coding: FileCoding | null;
  readonly etag: string;
}

const notFound: Refusal = { status: 404, message: 'file not found', reason: 'there is no such file' };
const missingAsset: Refusal = { ...notFound, vary: 'Accept' };
const hidden: Refusal = { status: 403, message: 'access denied', reason: 'the file is hidden' };
const ofGateway: Refusal = {
  ...hidden,
  reason: 'the file is a manifest or a key of the gateway, or in its state folder',
};
const unsafe: Refusal = {
  status: 400,
  message: 'bad request',
  reason:
    'the path has an empty, `.` or `..` segment; if `rewriteTarget` of the route made it, end `pathPrefix` and `rewriteTarget` with `/`',
};
const unreadable: Readonly<Record<'outside' | 'denied', Refusal>> = {
  outside: { ...hidden, reason: 'a symbolic link points outside `root`' },
  denied: { ...hidden, reason: 'the proxy may not read the file, or it is not a regular file' },
};

/** `//private/a` and `/./private/a` do not match a rule for `/private`, so serving them would bypass it. */
function isPlain(path: string): boolean {
  return !path.includes('\0') && !path.includes('//') && !/(?:^|\/)\.\.?(?:\/|$)/.test(path);
}

function isPage(name: string): boolean {
  return mediaTypeOf(name).startsWith('text/html');
}
