// Redirector: rewrites the request URL by a regular expression and redirects the client to the result. If the URL does not
// change, the request continues.

import { type PipelineRequest, defineFilter } from '#proxy/pipeline/filter.ts';
import { decodeEscapes } from '#proxy/common/primitives/paths/decoded-path.ts';
import { aboveRoot, PathError, plainPathOf, settledPath } from '#proxy/common/primitives/paths/path-readings.ts';
import { beginEffort, compile } from '#proxy/common/primitives/text/regexp.ts';
import { escapePath, rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { redirect } from '#proxy/toolkit/fields/redirect.ts';
import { compileLocation } from './location.ts';
import { redirectorSchema } from './schema.ts';

export const redirector = defineFilter({
  schema: redirectorSchema,
  create({ match, matchPart, replacement, statusCode }) {
    const regexp = compile(match);
    const toLocation = compileLocation(replacement, matchPart === 'full');
    const replaced = (text: string): string | null => {
      const rest = regexp.replaceAll(text, replacement);
      // A Location without a path refers to the current path, so the client would loop.
      const lostPath = rest === '' || (rest.startsWith('?') && !replacement.startsWith('?'));
      const result = lostPath ? `/${rest}` : rest;
      return result === text ? null : toLocation(result);
    };
    const locationOf = (request: Url): string | null => {
      const location = replaced(textOf(request, matchPart));
      // In Easegress `full` is path and query only, so existing objects may use expressions such as `^/old`.
      return location === null && matchPart === 'full' ? replaced(request.target) : location;
    };
    return {
      handle(ctx) {
        const { request } = ctx;
        if (request === null) return '';
        beginEffort();
        let location = locationOf(request);
        if (location === null && !ctx.matchesAsSent && plainPathOf(request.target) === null) {
          location = locationOfSpelling(request, locationOf);
        }
        return location === null ? '' : redirect(ctx, statusCode, location);
      },
    };
  },
});

type Url = Pick<PipelineRequest, 'target' | 'scheme' | 'authority'>;

/**
 * A request must not continue if the server could interpret its path as a path that is redirected. Throws PathError.
 */
function locationOfSpelling(request: PipelineRequest, locationOf: (request: Url) => string | null): string | null {
  const query = rawQueryOf(request.target);
  const locate = (path: string): string | null => locationOf({ ...request, target: path + query });
  const path = settledPath(rawPathOf(request.target), (all) => all.every((one) => locate(escapePath(one)) === null));
  if (path === null) throw new PathError(aboveRoot);
  request.target = path + query;
  // Escapes of letters, digits and `-._~` are equivalent to the characters themselves (RFC 3986 2.3).
  return locate(path.replaceAll(/%[2-7][\da-f]/gi, (escape) => /[\w.~-]/.exec(decodeEscapes(escape))?.[0] ?? escape));
}

function textOf({ target, scheme, authority }: Url, part: 'uri' | 'path' | 'full'): string {
  if (part === 'path') return readablePath(rawPathOf(target));
  return part === 'full' ? `${scheme}://${authority}${target}` : target;
}

/** Decoded, except for control characters and those with a special meaning in URLs: `/ ? # & = + % \`. */
function readablePath(path: string): string {
  if (!path.includes('%')) return path;
  return path
    .split(/(%(?:2[356bf]|3[df]|5c|[01][0-9a-f]|7f))/i)
    .map((part, index) => (index % 2 === 1 ? part : decodeEscapes(part)))
    .join('');
}
