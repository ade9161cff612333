// RedirectorV2: redirects to the request URL with some parts replaced. If nothing changes, the request continues, so that
// there are no redirect loops, unless `always` is set.

import { type RequestContext, defineFilter } from '#proxy/pipeline/filter.ts';
import { decodedPathOf } from '#proxy/common/primitives/paths/decoded-path.ts';
import { escapePath, rawPathOf, rawQueryOf, rawRest } from '#proxy/common/primitives/paths/request-path.ts';
import { redirect } from '#proxy/toolkit/fields/redirect.ts';
import { redirectorV2Schema } from './schema.ts';

export const redirectorV2 = defineFilter({
  schema: redirectorV2Schema,
  create({ scheme, hostname = '', port, path: change, statusCode, always = false }) {
    const fullPath = change?.type === 'ReplaceFullPath' ? escapePath(change.replaceFullPath ?? '') : null;
    const prefix = change?.type === 'ReplacePrefixMatch' ? escapePath(change.replacePrefixMatch ?? '') : null;
    const elsewhere = scheme !== undefined || hostname !== '' || port !== undefined;
    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return '';
        const { target, authority } = request;
        const path = rawPathOf(target);
        const changed = fullPath ?? (prefix === null ? path : withPrefix(ctx, target, prefix));
        const query = rawQueryOf(target);
        if (always) {
          const name = hostname || authority.replace(/:\d*$/, '');
          const protocol = scheme ?? request.scheme;
          // HTTP/1.0 clients may send no host.
          const url =
            name === ''
              ? changed.replace(/^\/{2,}/, '/')
              : `${protocol}://${name}${portSuffix(port, protocol)}${changed}`;
          return redirect(ctx, statusCode, url + query);
        }
        if (!elsewhere) {
          // A leading `//` would be read as the start of a host.
          return changed === path ? '' : redirect(ctx, statusCode, changed.replace(/^\/{2,}/, '/') + query);
        }
        const host = (hostname || authority.replace(/:\d*$/, '')) + portSuffix(port, scheme ?? request.scheme);
        const stays = host.toLowerCase() === authority.toLowerCase() && (scheme ?? request.scheme) === request.scheme;
        if (host === '' || (stays && changed === path)) return '';
        // Without a scheme the client keeps its own, which a load balancer may have hidden from us.
        return redirect(ctx, statusCode, `${scheme === undefined ? '' : `${scheme}:`}//${host}${changed}${query}`);
      },
    };
  },
});

function portSuffix(port: number | undefined, scheme: string): string {
  return port === undefined || port === (scheme === 'https' ? 443 : 80) ? '' : `:${port}`;
}

/** Replaces the route's path prefix by `prefix`, with exactly one slash between `prefix` and the rest. */
function withPrefix(ctx: RequestContext, target: string, prefix: string): string {
  const pathPrefix = ctx.routePath.prefix;
  const path = rawPathOf(target);
  if (pathPrefix === '' || !decodedPathOf(target).startsWith(pathPrefix)) return path;
  const rest = rawRest(path, Buffer.byteLength(pathPrefix));
  if (prefix.endsWith('/') && rest.startsWith('/')) return prefix + rest.slice(1);
  const parted = prefix.endsWith('/') || rest === '' || rest.startsWith('/') || !pathPrefix.endsWith('/');
  return parted ? prefix + rest : `${prefix}/${rest}`;
}
