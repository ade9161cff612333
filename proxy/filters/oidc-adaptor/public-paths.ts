// `publicPaths`: the paths that need no login, as the browser sends them.

import { decodeConfigured } from '#proxy/common/primitives/paths/decoded-path.ts';
import { plainPathOf, readingsOf } from '#proxy/common/primitives/paths/path-readings.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';
import type { OidcSpec } from './schema.ts';

/** A path such as `/hooks/../admin` is only public if it is public however a server reads it. */
export function compilePublicPaths(entries: OidcSpec['publicPaths'] = []): (target: string) => boolean {
  if (entries.length === 0) return () => false;
  const exact = new Set(entries.map(({ path, pathPrefix = '' }) => decodeConfigured(path ?? pathPrefix)));
  // A prefix covers whole segments, so that `/hooks` does not open `/hooks-admin`.
  const prefixes = entries.flatMap(({ pathPrefix }) =>
    pathPrefix ? decodeConfigured(pathPrefix).replace(/\/?$/, '/') : [],
  );
  const isPublic = (path: string): boolean => exact.has(path) || prefixes.some((prefix) => path.startsWith(prefix));
  return (target) => {
    const plain = plainPathOf(target);
    return plain === null ? readingsOf(rawPathOf(target)).every(isPublic) : isPublic(plain);
  };
}
