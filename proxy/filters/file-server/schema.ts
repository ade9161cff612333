// Fields of the FileServer filter, which serves files of a folder.

import { z } from 'zod';
import { each, harmless, noDirection, weakerIfRemoved, weakerIfSet } from '#proxy/common/contract/access.ts';
import { defineFilterSchema } from '#proxy/common/contract/filter-schema.ts';
import { flag, integer, list, requiredText, text } from '#proxy/common/primitives/schema/fields.ts';
import { compile, maxPatternLength, RegexpError } from '#proxy/common/primitives/text/regexp.ts';
import { compileGlob } from '#proxy/toolkit/fields/glob.ts';
import { mappingOf } from '#proxy/common/primitives/mapping.ts';
import { lacks, variable } from '#proxy/common/primitives/schema/syntax.ts';

const bytes = Number.MAX_SAFE_INTEGER;

export interface FileCoding {
  readonly name: 'br' | 'gzip' | 'zstd';
  readonly extension: string;
}

export const codings: Readonly<Record<string, FileCoding>> = {
  br: { name: 'br', extension: '.br' },
  gzip: { name: 'gzip', extension: '.gz' },
  gz: { name: 'gzip', extension: '.gz' },
  zstd: { name: 'zstd', extension: '.zst' },
};

const globField = (description: string) =>
  requiredText(description, 1024).refine((pattern) => compileGlob(pattern) !== null, {
    error: 'a glob pattern, such as `*.html`',
  });

const cacheSchema = z.strictObject({
  bufferPoolSize: integer(
    'Maximum size in bytes of all files in memory, in each data thread. All FileServers of a thread share a quarter of `--memory-budget`.',
    0,
    bytes,
  ).default(2_147_483_648),
  bufferPoolMaxFileSize: integer('Maximum size in bytes of a file to keep in memory.', 0, bytes).default(10_485_760),
  bufferPoolTTL: integer('Seconds after which an unused file is evicted from memory.', 1, 86_400_000).default(600),
  cacheFileExtensionFilters: list(
    z.strictObject({
      pattern: list(
        globField('A glob pattern. With a `/` it applies to the path of the file on disk, else to its name.'),
        64,
        'Files that clients may cache, such as `*.css`.',
      ).min(1),
      etagMaxAge: integer('Seconds for which clients may cache these files (`max-age`).', 1, 86_400_000).default(3600),
    }),
    64,
    'Files that clients may cache without asking again. The first match applies.',
  ).default([]),
});

export const fileServerSchema = defineFilterSchema({
  kind: 'FileServer',
  description: 'Serves the files of a folder.',
  results: ['internalError', 'serverError', 'clientError'],
  role: 'responder',
  access: {
    ...harmless('index', 'precompressed', 'compress', 'cache'),
    ...each(noDirection, 'root', 'tryFiles', 'rewrite'),
    hidden: weakerIfRemoved,
    dotfiles: weakerIfSet,
  },
  status: 'stable',
  untrusted: 'yes',
  folderField: 'root',
  // The code of Easegress reads `extension`, although its manual says `pattern`.
  fromEasegress(fields) {
    const cache = mappingOf(fields['cache']);
    const rules = cache['cacheFileExtensionFilters'];
    if (!Array.isArray(rules)) return fields;
    const cacheFileExtensionFilters = rules.map((rule: unknown) => {
      const { extension, ...rest } = mappingOf(rule);
      return extension === undefined ? rule : { ...rest, pattern: extension ?? rest['pattern'] };
    });
    return { ...fields, cache: { ...cache, cacheFileExtensionFilters } };
  },
  unlikeEasegress: ({ dotfiles }) =>
    dotfiles
      ? []
      : [
          [
            'root',
            'names that start with a dot are hidden, while Easegress serves them; set `dotfiles: true` if clients need them',
          ],
        ],
  spec: z.strictObject({
    root: requiredText(
      'Folder with the files, on the machine or in the container of the proxy. A relative path starts in its working directory, or else beside the manifest. In a cluster it must be below a folder in `--file-roots`.',
      4096,
    ).meta(lacks([variable], 'is taken as the name of a folder; use one FileServer for each folder')),
    index: list(
      requiredText('Name of a file.', 255).refine((name) => !/[/\0]/.test(name), { error: 'a file name without `/`' }),
      16,
      'Files to serve for a path that ends with `/`. The first one that exists applies.',
    ).default(['index.html', 'index.txt']),
    hidden: list(
      globField('A glob pattern.'),
      256,
      'Files and folders that clients may not read. A pattern without `/` applies to every name in a path, one with `/` to the path below `root` or on disk.',
    )
      .meta({ protects: true })
      .default([]),
    dotfiles: flag('Also serves files and folders whose name starts with a dot. `/.well-known` is always served.')
      .default(false)
      .meta({ restricts: true }),
    tryFiles: list(
      requiredText('A path below `root`, or `=CODE MESSAGE`.', 4096).refine((entry) => isTry(entry), {
        error: 'a path such as `{path}` or `/index.html`, or a response such as `=404 not found`',
      }),
      32,
      'Files to look for, in this order. `{path}` is the path of the request. `=404 not found` sets the response if none exists.',
    )
      .default([])
      .meta(lacks([variable], 'is taken as a file name; write `{path}` for the path of the request')),
    rewrite: text('Regular expression and replacement for the path, separated by a space.', maxPatternLength)
      .refine((rule) => rule === '' || whyNoRegexp(rewriteOf(rule).match) === '', {
        error: 'a regular expression in RE2 syntax, a space and the replacement, such as `^/docs/(.*) /$1`',
      })
      .optional(),
    precompressed: text(
      'Compressed files to prefer if they exist and the client accepts them, separated by spaces: `br` (`.br`), `gzip` (`.gz`) and `zstd` (`.zst`).',
    )
      .refine((names) => wordsOf(names).every((name) => Object.hasOwn(codings, name)), {
        error: '`br`, `gzip` and `zstd`, separated by spaces',
      })
      .default(''),
    compress: z
      .enum(['', 'gzip'])
      .meta({ description: 'Compresses text files for clients that accept it.' })
      .default(''),
    cache: cacheSchema
      .meta({
        description: 'Files in memory, and in the caches of clients. Default: files of up to 64 KiB, 16 MiB in all.',
      })
      .optional(),
  }),
});

export type FileServerSpec = z.infer<typeof fileServerSchema.spec>;

export function wordsOf(text: string): string[] {
  return text.split(/\s+/).filter((word) => word !== '');
}

export function rewriteOf(rule: string): { readonly match: string; readonly replacement: string } {
  const space = rule.indexOf(' ');
  return space === -1
    ? { match: rule, replacement: '' }
    : { match: rule.slice(0, space), replacement: rule.slice(space + 1).trim() };
}

/** Parses an entry such as `=404 not found`. Returns null for a path. */
export function responseOf(entry: string): { readonly status: number; readonly message: string } | null {
  const [, code = '', message = ''] = /^=([1-5]\d\d)(?: +(.*))?$/s.exec(entry.trim()) ?? [];
  return code === '' ? null : { status: Number(code), message: message === '' ? code : message };
}

function isTry(entry: string): boolean {
  if (!entry.startsWith('=')) return true;
  const response = responseOf(entry);
  return response !== null && response.status >= 200;
}

function whyNoRegexp(pattern: string): string {
  try {
    compile(pattern);
    return '';
  } catch (error) {
    if (error instanceof RegexpError) return error.message;
    throw error;
  }
}
