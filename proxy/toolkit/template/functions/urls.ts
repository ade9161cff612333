// Sprig's `urlParse` and `urlJoin`, which represent URLs as maps.

import { percentEncoded } from './builtin.ts';
import { unescapeQuery } from './encoding.ts';
import { Fault } from '../errors.ts';
import { type Dict, hasMember } from '../values.ts';
import { func, type Functions } from './define.ts';

export const urlFunctions: Functions = {
  urlParse: func(['string'], parseUrl),
  urlJoin: func(['map'], joinUrl),
};

function parseUrl(url: string): Dict {
  // oxlint-disable-next-line no-control-regex -- no URL has them
  if (/[\0-\x1f\x7f]|%(?![\da-f]{2})/i.test(url.replace(/\?[^#]*/, '')))
    throw new Fault('the string is not a valid URL');
  const [, scheme = '', rest = ''] = /^(?:([a-z][a-z\d+.-]*):)?([^]*)$/i.exec(url) ?? [];
  const [, body = '', query = '', fragment = ''] = /^([^?#]*)(?:\?([^#]*))?(?:#([^]*))?$/.exec(rest) ?? [];
  const [, authority, path = ''] = /^(?:\/\/([^/]*))?([^]*)$/.exec(body) ?? [];
  const isOpaque = scheme !== '' && authority === undefined && path !== '' && !path.startsWith('/');
  const [, userinfo = '', host = ''] = /^(?:([^]*)@)?([^]*)$/.exec(authority ?? '') ?? [];
  const [, name = host] = /^(?:\[([^\]]*)\]|([^:]*))(?::\d*)?$/.exec(host) ?? [];
  if (scheme === '' && authority === undefined && /^[^/]*:/.test(path)) throw new Fault('the URL has no valid scheme');
  if (/[\s<>"]/.test(host) || (host.includes(':') && !/^(?:\[[^\]]*\]|[^:]*)(?::\d*)?$/.test(host))) {
    throw new Fault('the URL has no valid host');
  }
  return {
    scheme: scheme.toLowerCase(),
    host: unescape(host),
    hostname: name === host ? host.replace(/:\d*$/, '') : name,
    path: isOpaque ? '' : unescape(path),
    query,
    opaque: isOpaque ? path : '',
    fragment: unescape(fragment),
    userinfo,
  };
}

function joinUrl(parts: Dict | null): string {
  const part = (name: string): string => {
    const value = hasMember(parts, name) ? parts[name] : '';
    if (typeof value !== 'string') throw new Fault(`\`${name}\` of the URL must be a string`);
    return value;
  };
  const [scheme, host, userinfo, opaque] = [part('scheme'), part('host'), part('userinfo'), part('opaque')];
  let url = scheme === '' ? '' : `${scheme}:`;
  if (opaque === '') {
    const path = escape(part('path'));
    if (scheme !== '' || host !== '' || userinfo !== '') {
      if (host !== '' || path !== '' || userinfo !== '') url += '//';
      url += (userinfo === '' ? '' : `${userinfo}@`) + host;
    }
    url += (path !== '' && !path.startsWith('/') && host !== '' ? '/' : '') + path;
  } else url += opaque;
  const query = part('query');
  const fragment = part('fragment');
  return url + (query === '' ? '' : `?${query}`) + (fragment === '' ? '' : `#${escape(fragment)}`);
}

function unescape(text: string): string {
  return unescapeQuery(text.replaceAll('+', '%2B'));
}

function escape(text: string): string {
  return percentEncoded(text, /[\w.~$&+,/:;=@!'()*-]/, '%20');
}
