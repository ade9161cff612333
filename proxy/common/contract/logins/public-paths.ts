// `publicPaths` of a login: the paths that need no login, as the browser sends them.

import { hostName } from '#proxy/common/primitives/net/host-name.ts';
import { decodeConfigured } from '#proxy/common/primitives/paths/decoded-path.ts';
import { plainPathOf, readingsOf } from '#proxy/common/primitives/paths/path-readings.ts';
import { rawPathOf } from '#proxy/common/primitives/paths/request-path.ts';

export interface PublicPath {
  /** In the form of hostName(). Without it, the path is public on all hosts. */
  readonly host?: string;
  readonly path?: string | undefined;
  readonly pathPrefix?: string | undefined;
}

export function compilePublicPaths(entries: readonly PublicPath[]): (target: string, authority: string) => boolean {
  const everywhere = compilePaths(publicPathsOn('', entries));
  const hosts = new Set(entries.flatMap(({ host }) => host ?? []));
  if (hosts.size === 0) return everywhere;
  const byHost = new Map(Array.from(hosts, (host) => [host, compilePaths(publicPathsOn(host, entries))]));
  // The router does not map other characters to ASCII, so such a spelling could take the route of another host.
  return (target, authority) => ((/^[!-~]+$/.test(authority) && byHost.get(hostName(authority))) || everywhere)(target);
}

/** The entries that apply on one host, without their `host`. */
export function publicPathsOn(wanted: string, entries: readonly PublicPath[]): PublicPath[] {
  return entries.flatMap(({ host = wanted, ...entry }) => (host === wanted ? entry : []));
}

/** Whether `entries` already make everything public that the one entry does. */
export function isCovered({ host = '', path, pathPrefix = path }: PublicPath, entries: readonly PublicPath[]): boolean {
  return publicPathsOn(host, entries).some((one) =>
    one.pathPrefix === undefined
      ? one.path === path
      : one.pathPrefix === pathPrefix || pathPrefix?.startsWith(one.pathPrefix.replace(/\/?$/, '/')),
  );
}

export function publicPathText({ host = '', path, pathPrefix }: PublicPath): string {
  return host + (path ?? `${pathPrefix}*`);
}

/** A path such as `/hooks/../admin` is only public if it is public however a server reads it. */
function compilePaths(entries: readonly PublicPath[]): (target: string) => boolean {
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
