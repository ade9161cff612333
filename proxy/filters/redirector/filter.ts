// Redirector: rewrites the request URL by a regular expression and redirects the client to the result. If the URL does not
// change, the request continues.

import { type PipelineRequest, defineFilter } from '#proxy/pipeline/filter.ts';
import { decodeEscapes } from '#proxy/common/primitives/paths/decoded-path.ts';
import {
  aboveRootMessage,
  PathError,
  plainPathOf,
  unambiguousPath,
} from '#proxy/common/primitives/paths/path-readings.ts';
import { beginEffort, compile } from '#proxy/common/primitives/text/regexp.ts';
import { escapePath, escapeUrl, rawPathOf, rawQueryOf } from '#proxy/common/primitives/paths/request-path.ts';
import { redirect } from '#proxy/toolkit/fields/redirect.ts';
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
      const location = replaced(urlPart(request, matchPart));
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

/** Stops a request whose path the server could interpret as one that is redirected. Throws PathError. */
function locationOfSpelling(request: PipelineRequest, locationOf: (request: Url) => string | null): string | null {
  const query = rawQueryOf(request.target);
  const locate = (path: string): string | null => locationOf({ ...request, target: path + query });
  const path = unambiguousPath(rawPathOf(request.target), (all) =>
    all.every((one) => locate(escapePath(one)) === null),
  );
  if (path === null) throw new PathError(aboveRootMessage);
  request.target = path + query;
  // Escapes of letters, digits and `-._~` are equivalent to the characters themselves (RFC 3986 2.3).
  return locate(path.replaceAll(/%[2-7][\da-f]/gi, (escape) => /[\w.~-]/.exec(decodeEscapes(escape))?.[0] ?? escape));
}

function urlPart({ target, scheme, authority }: Url, part: 'uri' | 'path' | 'full'): string {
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

// Turns the result of a replacement into a safe Location. Text from the request must not choose the host, or attackers
// could use the server for open redirects.
//
//   replacement             request          result                  Location
//   /$1                     /old//evil.test  //evil.test             /evil.test
//   https://new.test$1      /old.evil.test   https://new.test.evil…  https://new.test/.evil…
//   https://$1.new.test/    /evil.test/x     https://evil.test/x.n…  no redirect

/** Returns null if there must be no redirect. */
type ToLocation = (result: string) => string | null;

const scheme = /^[a-z][a-z0-9+.-]*:/i;

/** `whole`: the expression is applied to a URL with scheme and host. */
function compileLocation(replacement: string, whole: boolean): ToLocation {
  const [, start = '', host = ''] = /^((?:[a-z][a-z0-9+.-]*:)?\/\/)([^/?#]*)/i.exec(replacement) ?? [];
  const fitted = start === '' ? null : hostFitter(start, host);
  const keepsScheme = whole || scheme.test(replacement);
  return (result) => {
    const url = escapeUrl(result);
    if (fitted !== null && url.startsWith(start)) return fitted(url);
    const local = url.replace(/^\/{2,}/, '/');
    // Otherwise the text before the colon would be read as a scheme (RFC 3986 4.2).
    return keepsScheme || !scheme.test(local) ? local : `./${local}`;
  };
}

/** Checks the host of a URL against `host` of the replacement. Groups in it may only insert parts of a host name. */
function hostFitter(start: string, host: string): ToLocation {
  const parts = host.split(/(\$(?:\w+|\{\w+\}))/);
  // The host consists only of a group, so it is meant to come from the request.
  if (parts.length === 3 && parts[0] === '' && parts[2] === '') return (url) => url;
  // A group at the end inserts the path: `https://new.test$1`.
  const names = parts.length > 1 && parts.at(-1) === '' ? parts.slice(0, -2) : parts;
  const pattern = names.map((part, index) => (index % 2 === 1 ? '[\\w.:-]*' : literally(part))).join('');
  const fits = compile(`^${literally(start)}${pattern}(?:[/?#]|$)`);
  const bare = names.length === 1 ? start + escapeUrl(host.slice(0, names[0]?.length)) : null;
  return (url) => {
    if (fits.test(url)) return url;
    return bare === null ? null : `${bare}/${url.slice(bare.length)}`;
  };
}

function literally(text: string): string {
  return escapeUrl(text).replace(/[^\w]/g, '\\$&');
}
