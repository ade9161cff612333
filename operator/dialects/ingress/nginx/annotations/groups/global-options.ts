// Options of the controller's ConfigMap that no annotation corresponds to.

import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { literal, type Condition } from '#proxy/filters/schemas.ts';
import type { Feature } from '../feature.ts';
import type { Keys } from '../keys.ts';
import type { Action } from '../origins.ts';
import { requestHeader, responseHeader, type Route } from '../route.ts';
import { isHeaderName, parseList, quoted, regexpProblem } from '../values.ts';
import { unknownVariable } from '../variables.ts';

export const globalOptions: Feature = {
  title: 'Global options',
  keys: {},
  options: {
    'add-headers': '',
    'proxy-set-headers': '',
    'block-user-agents': '',
    'block-referers': '',
    'skip-access-log-urls': '',
    'http-redirect-code': '308',
    'use-gzip': 'false',
    'gzip-level': '1',
    'gzip-min-length': '256',
    'gzip-types': '',
    'enable-brotli': 'false',
    'brotli-level': '4',
    'brotli-min-length': '20',
    'brotli-types': '',
  },
  read(keys, route) {
    readBlocked(keys, route, 'block-user-agents', '$http_user_agent');
    readBlocked(keys, route, 'block-referers', '$http_referer');
    for (const target of parseList(keys.text('skip-access-log-urls') ?? '')) {
      route.steps.unshift({
        when: [{ value: '$request_uri', equals: literal(target) }],
        do: [{ accessLog: false, origin: keys.origin('skip-access-log-urls') }],
      });
    }
    // Headers of the Ingress itself take precedence.
    route.responseHeaders.unshift(...headersIn(keys, 'add-headers', responseHeader));
    route.requestHeaders.push(...headersIn(keys, 'proxy-set-headers', requestHeader));
    const status = Number(keys.choice('http-redirect-code', ['301', '302', '307', '308']) ?? 308);
    if (route.wwwRedirect !== 0) route.wwwRedirect = status;
    readCompression(keys, route);
  },
};

/** Entries are keys of an nginx `map`: `~expression`, `~*expression`, or a whole value, ignoring case. */
function readBlocked(keys: Keys, route: Route, option: string, value: string): void {
  for (const written of parseList(keys.text(option) ?? '')) {
    const entry = written.replace(/^(["'])(.*)\1$/, '$2');
    const matches = entry.startsWith('~') ? entry.replace(/^~\*/, '~(?i)').slice(1) : `(?i)^${quoteRegexp(entry)}$`;
    const problem = regexpProblem(matches);
    const when: Condition[] = [{ value, matches }];
    if (problem === '')
      route.steps.unshift({ when, do: [{ respond: { status: 403, reason: option } }], origin: keys.origin(option) });
    else keys.setVerdict(option, 'invalid', `has ${quoted(entry)}, which ${problem}; write it in RE2 syntax`, true);
  }
}

function headersIn(keys: Keys, option: string, set: (name: string, value: string) => Action): Action[] {
  return Object.entries(keys.entries(option, 'ConfigMap') ?? {}).flatMap(([name, value]) => {
    if (!isHeaderName(name)) {
      keys.setVerdict(option, 'invalid', `names a ConfigMap with the key ${quoted(name)}; expected header names`);
      return [];
    }
    const unknown = unknownVariable(value);
    if (unknown === undefined) return [{ ...set(name, value.trim()), origin: keys.origin(option) }];
    keys.setVerdict(option, 'invalid', `sets ${name} from \`$${unknown.slice(0, 80)}\`, which does not exist here`);
    // The backend trusts this header, so a client must not be able to supply it.
    return option === 'proxy-set-headers' ? [set(name, '')] : [];
  });
}

const encoders = [
  { encoding: 'br', enabledBy: 'enable-brotli', prefix: 'brotli', highestLevel: 6 },
  { encoding: 'gzip', enabledBy: 'use-gzip', prefix: 'gzip', highestLevel: 9 },
] as const;

/** The media types that ingress-nginx compresses by default. */
const usualTypes = Object.entries({
  application:
    'atom+xml javascript json rss+xml vnd.ms-fontobject x-font-ttf x-javascript x-web-app-manifest+json xhtml+xml xml',
  font: 'opentype',
  image: 'svg+xml x-icon',
  text: 'css javascript plain x-component',
}).flatMap(([type, subtypes]) => subtypes.split(' ').map((subtype) => `${type}/${subtype}`));

function readCompression(keys: Keys, route: Route): void {
  const used = encoders.filter(({ enabledBy }) => keys.flag(enabledBy) === true);
  if (used.length === 0) return;
  const types = used.flatMap(
    ({ prefix }) => keys.parsed(`${prefix}-types`, parseTypes, 'media types separated by spaces') ?? usualTypes,
  );
  const levels = used.map(
    ({ encoding, prefix, highestLevel }) =>
      [encoding, Math.min(keys.count(`${prefix}-level`) || 1, highestLevel)] as const,
  );
  route.proxy.compression = {
    encodings: used.map(({ encoding }) => encoding),
    minLength: Math.min(...used.map(({ prefix }) => keys.size(`${prefix}-min-length`) ?? 0)),
    contentTypes: [...new Set(['text/html', ...types])],
    levels: Object.fromEntries(levels),
  };
}

function parseTypes(text: string): string[] | null {
  const types = text.split(/\s+/);
  return types.length < 128 && types.every((type) => /^(\*|[\w.+-]+\/([\w.+-]+|\*))$/.test(type)) ? types : null;
}
