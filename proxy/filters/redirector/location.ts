// Turns the result of a replacement into a safe Location. Text from the request must not choose the host, or attackers
// could use the server for open redirects.
//
//   replacement             request          result                  Location
//   /$1                     /old//evil.test  //evil.test             /evil.test
//   https://new.test$1      /old.evil.test   https://new.test.evil…  https://new.test/.evil…
//   https://$1.new.test/    /evil.test/x     https://evil.test/x.n…  no redirect

import { compile } from '#proxy/common/primitives/text/regexp.ts';
import { escapeUrl } from '#proxy/common/primitives/paths/request-path.ts';

/** Returns null if there must be no redirect. */
export type ToLocation = (result: string) => string | null;

const scheme = /^[a-z][a-z0-9+.-]*:/i;

/** `whole`: the expression is applied to a URL with scheme and host. */
export function compileLocation(replacement: string, whole: boolean): ToLocation {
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
