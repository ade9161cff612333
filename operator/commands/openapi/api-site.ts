// The routes and pipelines that serve an OpenAPI document, for `convert openapi` and `serve --openapi`.
//
// Operations with the same login share a pipeline. Each pipeline checks the whole document and knows which schemes it
// verifies, so an operation that reaches the wrong one is refused.

import { readFile, stat } from 'node:fs/promises';
import { type Api, type ApiOptions, readApi } from '#operator/features/openapi/compile/read-api.ts';
import { maxDocumentBytes } from '#operator/resources/named-file.ts';
import { specificity, templateParts } from '#proxy/common/contract/api-rules.ts';
import { codeOf, messageOf } from '#proxy/common/primitives/errors.ts';
import type { Mapping } from '#proxy/common/primitives/mapping.ts';
import { fileText } from '#proxy/common/primitives/text/file-text.ts';
import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { counted, quoted, sizeText } from '#proxy/common/primitives/text/wording.ts';
import { loginsOf } from './logins.ts';

export interface ApiSite {
  /** The paths of the HTTPServer, in the order in which they must be tried. */
  readonly paths: readonly Mapping[];
  /** The filters before the Proxy, by the name of the pipeline. */
  readonly pipelines: ReadonlyMap<string, readonly Mapping[]>;
  /** What the user must add before the closed operations can be called. */
  readonly notes: readonly string[];
}

interface Route {
  readonly method: string;
  readonly segments: readonly string[];
  readonly backend: string;
}

/** Rejects with a message for the user. */
export async function readApiFile(file: string, options: ApiOptions, stdin?: () => Promise<Buffer>): Promise<Api> {
  let bytes: Buffer;
  try {
    if (file === '-' && stdin !== undefined) bytes = await stdin();
    else if ((await stat(file)).size <= maxDocumentBytes) bytes = await readFile(file);
    else throw new Error(`it has over ${sizeText(maxDocumentBytes)}; use a version with references`);
  } catch (error) {
    const reason =
      codeOf(error) === 'ENOENT'
        ? 'there is no such file; correct the path, or download the document first'
        : messageOf(error);
    throw new Error(`cannot read ${file}: ${reason}`, { cause: error });
  }
  const api = readApi(fileText(bytes), options);
  if ('fault' in api)
    throw new Error(`${file}: ${api.fault.replace('`skipUnsupportedPatterns`', '--skip-unsupported-patterns')}`);
  return api;
}

/** `fields` are those of the OpenAPIValidator. */
export function apiSiteOf({ rules, document }: Api, name: string, fields: Mapping): ApiSite {
  const byLogin = loginsOf(rules.operations, document.root, name);
  const pipelines = new Map<string, Mapping[]>();
  const notes: string[] = [];
  const routes = [...byLogin]
    .toSorted(([, a], [, b]) => b.length - a.length)
    .flatMap(([login, operations], index) => {
      const words = login.schemes
        .join(' ')
        .slice(0, 40)
        .toLowerCase()
        .match(/[a-z\d]+/g) ?? [login.schemes.length === 0 ? 'open' : 'login'];
      const wanted = index === 0 ? name : [name, ...words].join('-');
      const backend = pipelines.has(wanted) ? `${wanted}.${index}` : wanted;
      pipelines.set(backend, [
        ...login.filters,
        { name: 'openapi', kind: 'OpenAPIValidator', verifiedSchemes: login.verified, ...fields },
      ]);
      if (login.label !== undefined)
        notes.push(`Pipeline ${backend} admits only Consumers with the label \`${login.label}: "true"\`.`);
      for (const [scheme, filter] of login.missing) {
        notes.push(
          `Pipeline ${backend} refuses ${counted(operations.length, 'operation')} until it verifies ${quoted(scheme)}. Add that name to its \`verifiedSchemes\`, and put this filter first:`,
          `  - ${filter}`,
        );
      }
      return operations.flatMap(({ method, paths }) =>
        paths.map((path) => ({ method, segments: path.split('/'), backend })),
      );
    });
  if ([...byLogin.keys()].some(({ verified }) => verified.length > 0))
    notes.push('Each API key belongs to a Consumer. Create one with: easegress new consumer NAME');
  return { paths: pathsOf(routes, name), pipelines, notes };
}

/**
 * The largest pipeline is the catch-all. Its operations only get routes where another pipeline's route would match
 * them.
 */
function pathsOf(routes: readonly Route[], catchAll: string): Mapping[] {
  const others = routes.filter(({ backend }) => backend !== catchAll);
  const needed = routes.filter((route) => others.some((other) => mayOverlap(route, other))).toSorted(byPrecedence);
  const listed = Map.groupBy(needed, ({ segments, backend }) => `${backend} ${segments.join('/')}`);
  const paths = [...listed.values()].flatMap(([first, ...rest]): Mapping[] => {
    if (first === undefined) return [];
    const path = first.segments.join('/');
    const parts = templateParts(path).map((part, at) => (at % 2 === 0 ? quoteRegexp(part) : '[^/]+'));
    const methods = new Set([first, ...rest].flatMap(({ method }) => (method === 'GET' ? [method, 'HEAD'] : [method])));
    return [
      {
        ...(parts.length === 1 ? { path } : { pathRegexp: `^${parts.join('')}$` }),
        methods: [...methods],
        backend: first.backend,
      },
    ];
  });
  return [...paths, { pathPrefix: '/', backend: catchAll }];
}

function mayOverlap(a: Route, b: Route): boolean {
  return (
    a.method.replace('HEAD', 'GET') === b.method.replace('HEAD', 'GET') &&
    a.segments.length === b.segments.length &&
    a.segments.every((segment, at) => segment === b.segments[at] || `${segment}${b.segments[at]}`.includes('{'))
  );
}

/** Sorts routes in the order in which OpenAPIValidator matches operations: fixed segments before parameters. */
function byPrecedence(a: Route, b: Route): number {
  const differences = a.segments.map((segment, at) => specificity(b.segments[at] ?? '') - specificity(segment));
  return (
    a.segments.length - b.segments.length ||
    (differences.find(Boolean) ?? Number(b.method === 'HEAD') - Number(a.method === 'HEAD'))
  );
}
