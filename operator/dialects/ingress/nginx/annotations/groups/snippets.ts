// Snippets of nginx configuration. They are parsed and translated in ../snippets, never pasted anywhere.

import { type Feature, unsupported, works } from '../feature.ts';
import { globalSource } from '../keys.ts';
import type { Route } from '../route.ts';
import { externalAuth } from '#operator/dialects/ingress/nginx/snippets/authentication.ts';
import { compileSnippets } from '#operator/dialects/ingress/nginx/snippets/compile.ts';
import { noOpDirectives } from '#operator/dialects/ingress/nginx/snippets/directives.ts';
import { allDirectives, type Directive, parseSnippet } from '#operator/dialects/ingress/nginx/snippets/parser.ts';
import { Reader } from '#operator/dialects/ingress/nginx/snippets/reader.ts';
import { isInheritable, refusalsOf } from '#operator/dialects/ingress/nginx/snippets/refusals.ts';

const snippet = works('', { protects: true });
const serverKey = 'server-snippet';

export const snippets: Feature = {
  title: 'Snippets',
  keys: {
    'configuration-snippet': snippet,
    [serverKey]: snippet,
    'auth-snippet': snippet,
    'stream-snippet': unsupported('an Ingress cannot open TCP or UDP ports; use a TCPRoute or UDPRoute', {
      protects: true,
    }),
  },
  options: { 'location-snippet': '', [serverKey]: '', 'global-auth-snippet': '' },
  read(keys, route) {
    const reader = new Reader(keys);
    const { own, inherited } = serverSnippet(reader, route);
    const server = [...own, ...configured(reader, serverKey)];
    const location = [...annotated(reader, 'configuration-snippet'), ...configured(reader, 'location-snippet')];
    let auth: Directive[] = [];
    if (keys.has('auth-url') || !keys.context.options.snippets) auth = annotated(reader, 'auth-snippet');
    else keys.unused(['auth-snippet'], 'it needs `auth-url`');
    if (!keys.has('auth-url') && externalAuth(route) !== undefined) auth = configured(reader, 'global-auth-snippet');
    route.snippets = compileSnippets(reader, { server, inherited, location, auth }, route);
  },
};

function serverSnippet(reader: Reader, route: Route): { own: Directive[]; inherited: Directive[] } {
  const { keys } = reader;
  const { options, isNginxClass, inherited = [] } = keys.context;
  if (!keys.has(serverKey)) return { own: [], inherited: [] };
  const directives = parseSnippet(keys.configured[serverKey] ?? '', serverKey);
  const protects = 'problem' in directives || refusalsOf(directives).length > 0;
  if (!inherited.includes(serverKey)) {
    if (options.snippets || (isNginxClass && protects)) route.hostSettings.push({ keys: [serverKey], protects });
    return { own: annotated(reader, serverKey), inherited: [] };
  }
  const all = annotated(reader, serverKey);
  const left = allDirectives(all).find((one) => !isInheritable(one) && !noOpDirectives.has(one.name));
  if (left !== undefined) {
    reader.differs(
      left,
      'does not apply here, because only refusals are inherited; give this Ingress the same snippet',
    );
  }
  return { own: [], inherited: refusalsOf(all) };
}

function annotated(reader: Reader, key: string): Directive[] {
  const { keys } = reader;
  if (!keys.has(key)) return [];
  if (keys.context.options.snippets) return parsed(reader, keys.configured[key] ?? '', key);
  reader.setVerdict(key, 'unsupported', 'snippets are off; set `nginxSnippets: true` in the values of the chart', true);
  return [];
}

/** The gateway's administrator writes these snippets, so they need no permission. */
function configured(reader: Reader, option: string): Directive[] {
  const { isNginxClass, options } = reader.keys.context;
  const text = isNginxClass ? options.config[option] : undefined;
  return text === undefined ? [] : parsed(reader, text, globalSource + option);
}

function parsed(reader: Reader, text: string, source: string): Directive[] {
  const directives = parseSnippet(text, source);
  if ('problem' in directives) {
    reader.setVerdict(source, 'unsupported', `line ${directives.line}: ${directives.problem}`, true);
    return [];
  }
  reader.declare(directives);
  return directives;
}
