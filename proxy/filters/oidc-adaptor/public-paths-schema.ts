// The field `publicPaths` of the OIDCAdaptor.

import { z } from 'zod';
import { type AccessRule, weakerIf } from '#proxy/common/contract/access.ts';
import { isCovered, type PublicPath } from '#proxy/common/contract/logins/public-paths.ts';
import { hostName } from '#proxy/common/primitives/net/host-name.ts';
import { list, requiredText } from '#proxy/common/primitives/schema/fields.ts';
import { literalPath } from '#proxy/common/primitives/schema/syntax.ts';

export const maxPublicPaths = 64;

export const pathField = (description: string, example: string) =>
  requiredText(description, 1024).refine((path) => /^\/[^\s?#]*$/.test(path), {
    error: `a path such as \`${example}\``,
  });

const pathFields = {
  path: pathField('Exact path.', '/manifest.json')
    .optional()
    .meta(literalPath({ prefix: 'pathPrefix', isExact: true })),
  pathPrefix: pathField('This path and all paths below it. It matches whole segments.', '/hooks/')
    .optional()
    .meta(literalPath({ prefix: 'pathPrefix' })),
};

const hasOnePath = ({ path, pathPrefix }: PublicPath): boolean => (path === undefined) !== (pathPrefix === undefined);
const onePath = z.strictObject(pathFields).refine(hasOnePath, { error: 'either `path` or `pathPrefix`' });

const exactHost = requiredText('Host.', 253).refine(
  (host) => /^[\w-][\w.-]*$/.test(hostName(host)) && !host.includes(':'),
  {
    error: 'a host such as `wiki.corp.example`, without a port or `*`',
  },
);

// An entry has either `path`, or `hosts` and `paths`. If a misspelt `hosts` could stand beside `path`, it would open every host.
const entry = z
  .strictObject({
    ...pathFields,
    hosts: list(exactHost, maxPublicPaths, 'The only hosts on which `paths` are public.')
      .min(1)
      .optional()
      .meta({ protects: true }),
    paths: list(onePath, maxPublicPaths, 'Public paths of `hosts`.').min(1).optional().meta({ protects: true }),
  })
  .refine(
    ({ hosts, paths, ...own }) =>
      (hosts ?? paths) === undefined
        ? hasOnePath(own)
        : hosts !== undefined && paths !== undefined && (own.path ?? own.pathPrefix) === undefined,
    {
      error:
        'either `path`, `pathPrefix`, or `hosts` with `paths`, as in `{ hosts: [a.example], paths: [{ path: /x }] }`',
    },
  );

export const publicPathsField = list(
  entry,
  maxPublicPaths,
  'Paths that need no login, as browsers send them.',
).optional();

type Entries = z.infer<typeof publicPathsField>;

export function publicPathsOf(entries: Entries = []): PublicPath[] {
  return entries.flatMap(
    ({ hosts, paths = [], ...own }) =>
      hosts?.flatMap((host) => paths.map((one) => ({ ...one, host: hostName(host) }))) ?? own,
  );
}

/** A path is opened unless an old entry has already covered it. */
export const publicPathsAccess: AccessRule = (before, after) => {
  // The schema has accepted both values.
  const old = publicPathsOf(before as Entries);
  return weakerIf(!publicPathsOf(after as Entries).every((one) => isCovered(one, old)));
};
