// FileServer: serves the files of a folder. Small files come from memory; larger files stream from disk as fast as the
// client reads.

import { existsSync } from 'node:fs';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { HeaderList } from '#proxy/protocols/exchange/headers.ts';
import { ProxyError } from '#proxy/protocols/exchange/error.ts';
import { answerWith, reject, rejection } from '#proxy/pipeline/answers.ts';
import {
  defineFilter,
  type FilterInstance,
  type FilterScope,
  type HandleResult,
  type PipelineRequest,
  type RequestContext,
} from '#proxy/pipeline/filter.ts';
import { BufferBody } from '#proxy/protocols/exchange/body.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import { compressResponse } from '#proxy/toolkit/compression/gzip.ts';
import { addVary } from '#proxy/toolkit/fields/vary.ts';
import { CompressedCopies } from './compressed-copies.ts';
import type { FoundFile } from './file-memory.ts';
import { FileBody, type Piece } from './file-body.ts';
import { folderRedirect, type FolderSpelling } from './folder-redirect.ts';
import { GatewayFiles } from './gateway-files.ts';
import { isCompressible } from './media-types.ts';
import { contentRange, multipart, type Range, rangesOf } from '#proxy/protocols/exchange/ranges.ts';
import { RootError, RootFolder } from './root-folder.ts';
import { fileServerSchema } from './schema.ts';
import { type Refusal, type Served, Site } from './site.ts';
import type { ResultOf } from '#proxy/common/contract/filter-schema.ts';

type Result = ResultOf<typeof fileServerSchema>;

export const fileServer = defineFilter({
  schema: fileServerSchema,
  create(spec, scope) {
    const besideManifest = scope.fileOf({ valueFrom: { file: spec.root } });
    // The operator may run in another directory, or on another machine.
    const root = besideManifest === '' || existsSync(spec.root) ? spec.root : besideManifest;
    const site = new Site(spec, {
      root: new RootFolder(root, scope.fileRoots),
      gatewayFiles: new GatewayFiles(scope.ownPaths),
      now: () => scope.now(),
    });
    return new FileServer(site, spec.compress === 'gzip', scope);
  },
});

class FileServer implements FilterInstance<Result> {
  private readonly site: Site;
  /** Null unless the filter compresses. */
  private readonly copies: CompressedCopies | null;
  private readonly scope: FilterScope;
  private readonly wrongMethod: ProxyError;
  private readonly trouble: (error: unknown) => void;

  constructor(site: Site, compresses: boolean, scope: FilterScope) {
    this.site = site;
    this.copies = compresses ? new CompressedCopies(site.memory) : null;
    this.scope = scope;
    this.wrongMethod = rejection(scope, 405, 'files can only be read with GET and HEAD');
    this.trouble = scope.trouble('root', 'cannot read the files to serve');
  }

  handle(ctx: RequestContext): HandleResult<Result> {
    const { request } = ctx;
    if (request === null) return '';
    if (request.method !== 'GET' && request.method !== 'HEAD') {
      reject(ctx, this.wrongMethod, HeaderList.of(['Allow', 'GET, HEAD']));
      return 'clientError';
    }
    const { site } = this;
    const accepted = site.acceptedCodings(request.headers);
    const target = pathOf(request, ctx);
    const skipsAppPage = site.skipsAppPage(target, request.headers);
    const key = accepted.reduce((text, { name }) => `${name} ${text}`, skipsAppPage ? `asset ${target}` : target);
    const file = site.memory.recall(key);
    if (file !== null) return this.serve(ctx, request, { file, data: file.data, handle: null });
    return site.find({ key, target, accepted, skipsAppPage }).then(
      (found) => {
        if (!('data' in found) || found.data === null) site.memory.lose(key);
        return 'file' in found ? this.serve(ctx, request, found) : this.refuse(ctx, found);
      },
      (error: unknown) => this.fail(ctx, error),
    );
  }

  dispose(): void {
    this.copies?.dispose();
    this.site.memory.clear();
  }

  private serve(ctx: RequestContext, request: PipelineRequest, served: Served): Result {
    const { file } = served;
    if (file.folder !== null && this.redirect(ctx, file.folder)) {
      close(served);
      return '';
    }
    const headers = file.headers.clone();
    const validators: Validators = {
      etag: headers.get('etag') ?? '',
      modified: Math.floor((file.modified ?? Number.NaN) / 1000),
    };
    const status = evaluate(request.headers, validators);
    const range = status === 200 && request.method === 'GET' ? request.headers.get('range') : undefined;
    const ranges =
      range === undefined || !allowsRange(request.headers, validators) ? 'whole' : rangesOf(range, file.size);
    if (status !== 200 || ranges === 'none') {
      close(served);
      return this.withoutFile(ctx, request, { status: status === 200 ? 416 : status, headers, file });
    }
    if (ranges !== 'whole') {
      respondPart(ctx, served, { headers, ranges });
      return '';
    }
    const length = file.size;
    if (request.method === 'HEAD') {
      close(served);
      headers.appendValid('Content-Length', String(length));
      ctx.response = { status: 200, reason: '', headers, body: null };
    } else {
      ctx.response = { status: 200, reason: '', headers, body: bodyOf(served, [{ start: 0, end: length }]) };
    }
    this.compress(ctx, request, file);
    return '';
  }

  private withoutFile(ctx: RequestContext, request: PipelineRequest, answer: WithoutFile): Result {
    const { status, headers, file } = answer;
    if (status === 304) {
      ctx.response = { status, reason: '', headers, body: null };
      this.compress(ctx, request, file);
      headers.delete('content-type');
      return '';
    }
    const reason =
      status === 416
        ? 'the file has none of the requested ranges'
        : 'the If-Match or If-Unmodified-Since precondition failed';
    const rangeHeaders = status === 416 ? HeaderList.of(['Content-Range', `bytes */${file.size}`]) : undefined;
    reject(ctx, rejection(this.scope, status, reason), rangeHeaders);
    return 'clientError';
  }

  /** Without Accept-Encoding the client gets the file as it is: tools that send none rarely decompress. */
  private compress(ctx: RequestContext, request: PipelineRequest, file: FoundFile): void {
    const { response } = ctx;
    const { copies } = this;
    if (copies === null || response === null || !isCompressible(response.headers.get('content-type') ?? '')) return;
    if (request.headers.has('accept-encoding')) compressResponse(response, request, (body) => copies.of(file, body));
    else addVary(response.headers, 'Accept-Encoding');
  }

  /** Returns false if the client's URL needs no added slash. */
  private redirect(ctx: RequestContext, folder: FolderSpelling): boolean {
    const location = folderRedirect(ctx, folder, this.site.rewrite?.match ?? null);
    if (location !== null) answerWith(ctx, 301, '', HeaderList.of(['Location', location]));
    return location !== null;
  }

  private refuse(ctx: RequestContext, { status, message, reason, folder, vary }: Refusal): Result {
    if (folder !== undefined && this.redirect(ctx, folder)) return '';
    const headers = HeaderList.of(['Content-Type', 'text/plain; charset=utf-8']);
    if (vary !== undefined) addVary(headers, vary);
    answerWith(ctx, status, message, headers);
    if (status >= 400) ctx.fail(rejection(this.scope, status, reason));
    return status < 400 ? '' : status < 500 ? 'clientError' : 'serverError';
  }

  /** A RootError names the folder in its message. Any other error is a disk failure or a lack of file descriptors. */
  private fail(ctx: RequestContext, error: unknown): Result {
    const { name } = this.scope;
    if (!(error instanceof RootError) && !(error instanceof Error && 'syscall' in error)) throw error;
    const reason = error instanceof RootError ? error.message : `the file cannot be read (${codeOf(error)})`;
    this.trouble(new Error(reason, { cause: error }));
    answerWith(ctx, 500);
    ctx.fail(new ProxyError('FilterFailed', `filter ${name}: ${reason}`, { cause: error }));
    return error instanceof RootError ? 'serverError' : 'internalError';
  }
}

/** `pathPrefix: /docs` with `rewriteTarget: /` turns `/docs/a` into `//a`. Only the client's own empty segments are unsafe. */
function pathOf({ target }: PipelineRequest, { sentTarget, matchesAsSent }: RequestContext): string {
  const path = rawPathOf(target);
  return path.startsWith('//') && !matchesAsSent && !rawPathOf(sentTarget).includes('//') ? path.slice(1) : path;
}

interface WithoutFile {
  readonly status: number;
  readonly headers: HeaderList;
  readonly file: FoundFile;
}

interface Parts {
  readonly headers: HeaderList;
  readonly ranges: readonly Range[];
}

function respondPart(ctx: RequestContext, served: Served, { headers, ranges }: Parts): void {
  const { size } = served.file;
  const [first, ...more] = ranges;
  let pieces: readonly Piece[] = ranges;
  if (first !== undefined && more.length === 0) {
    headers.append('Content-Range', contentRange(first, size));
  } else {
    const parts = multipart(ranges, { type: headers.get('content-type') ?? '', size });
    headers.set('Content-Type', `multipart/byteranges; boundary=${parts.boundary}`);
    pieces = parts.pieces;
  }
  ctx.response = { status: 206, reason: '', headers, body: bodyOf(served, pieces) };
}

function bodyOf({ data, handle }: Served, pieces: readonly Piece[]): BufferBody | FileBody | null {
  if (handle !== null) return new FileBody(handle, pieces);
  if (data === null || data.length === 0) return null;
  const parts = pieces.map((piece) => (Buffer.isBuffer(piece) ? piece : data.subarray(piece.start, piece.end)));
  return new BufferBody(parts.length === 1 ? (parts[0] as Buffer) : Buffer.concat(parts));
}

/** For responses without a body. */
function close({ handle }: Served): void {
  handle?.close().catch(() => undefined);
}

interface Validators {
  readonly etag: string;
  /** Whole seconds since 1970. NaN if unknown, so that dates in conditions never match. */
  readonly modified: number;
}

/** The response status, evaluated in the order of RFC 9110 13.2.2; 200 = send the file. */
function evaluate(headers: HeaderList, file: Validators): 200 | 304 | 412 {
  const match = headers.getAll('if-match');
  if (match.length > 0) {
    if (!names(match, file.etag, true)) return 412;
  } else if (file.modified > secondsOf(headers.get('if-unmodified-since'), Number.POSITIVE_INFINITY)) {
    return 412;
  }
  const noneMatch = headers.getAll('if-none-match');
  if (noneMatch.length > 0) return names(noneMatch, file.etag, false) ? 304 : 200;
  return file.modified <= secondsOf(headers.get('if-modified-since'), Number.NEGATIVE_INFINITY) ? 304 : 200;
}

/** Whether the client's copy is still current, so that a range may be served. */
function allowsRange(headers: HeaderList, file: Validators): boolean {
  const condition = headers.get('if-range');
  if (condition === undefined) return true;
  // A weak ETag never matches.
  return condition.includes('"') ? condition === file.etag : secondsOf(condition, Number.NaN) === file.modified;
}

function names(fields: readonly string[], etag: string, strong: boolean): boolean {
  const list = fields.join(',');
  if (list.trim() === '*') return true;
  return (list.match(/(?:W\/)?"[^"]*"/g) ?? []).some((tag) => tag === etag || (!strong && tag === `W/${etag}`));
}

function secondsOf(date: string | undefined, otherwise: number): number {
  const time = date === undefined ? Number.NaN : Date.parse(date);
  return Number.isNaN(time) ? otherwise : Math.floor(time / 1000);
}
