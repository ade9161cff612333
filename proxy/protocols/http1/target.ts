// The four forms of a request target (RFC 9112 3.2). Bytes are kept as received, so that routing and the upstream server see
// the same. Only non-ASCII bytes are percent-encoded, because some clients do not do so: curl sends `/über` as typed.

import { authorityEnd, schemeLength, validAuthority } from '#proxy/protocols/http/authority.ts';

/** Result of readTarget(), overwritten by the next call to avoid an allocation per request. */
const place = { target: '', authority: '', failStatus: 0, failText: '' };

/** `host` is the value of Host, `` if there is none. */
export function readTarget(method: string, target: string, host: string): Readonly<typeof place> {
  place.failStatus = 0;
  if (host !== '' && !validAuthority(host)) return fail(400, 'invalid Host');
  place.authority = host;
  place.target = target;
  if (method === 'CONNECT') return authorityForm(target);
  if (target.charCodeAt(0) === 0x2f) return place;
  if (target === '*') return method === 'OPTIONS' ? place : fail(400, 'asterisk-form is for OPTIONS');
  return absoluteForm(method, target);
}

/** `a.test:443`, the server to connect to. Host is ignored (RFC 9112 3.2.3). */
function authorityForm(target: string): Readonly<typeof place> {
  if (!validAuthority(target) || !/:\d+$/.test(target)) return fail(400, 'CONNECT without a host and a port');
  place.authority = target;
  place.target = '/';
  return place;
}

/** `http://a.test/p?q`: its authority wins over Host (RFC 9112 3.2.2). */
function absoluteForm(method: string, target: string): Readonly<typeof place> {
  const start = schemeLength(target);
  if (start === 0) return fail(400, 'invalid request target');
  const end = authorityEnd(target, start);
  const authority = target.slice(start, end);
  // Also refuses userinfo, which is not allowed in requests (RFC 9110 4.2.4).
  if (!validAuthority(authority)) return fail(400, 'invalid authority in the request target');
  place.authority = authority;
  const rest = target.slice(end);
  if (rest === '') place.target = method === 'OPTIONS' ? '*' : '/';
  else place.target = rest.charCodeAt(0) === 0x2f ? rest : `/${rest}`;
  return place;
}

function fail(status: number, text: string): Readonly<typeof place> {
  place.failStatus = status;
  place.failText = text;
  return place;
}
