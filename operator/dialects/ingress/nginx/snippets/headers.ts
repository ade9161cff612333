// Directives that change headers, including those of the module headers-more.

import type { Condition } from '#proxy/filters/schemas.ts';
import { quoteRegexp } from '#proxy/common/primitives/text/regexp.ts';
import { cookieReplacement, redirectReplacement } from '../annotations/groups/headers.ts';
import type { Action, Step } from '../annotations/origins.ts';
import { requestHeader, responseHeader } from '../annotations/route.ts';
import { isHeaderName, parseTime, regexpProblem } from '../annotations/values.ts';
import type { Block } from './block.ts';
import type { Directive } from './parser.ts';
import type { Reader } from './reader.ts';

/** `add_header` without `always`, and `expires`, only apply to these. */
const statuses = [200, 201, 204, 206, 301, 302, 303, 304, 307, 308];
const badName = 'the header name is not valid; write it without spaces or variables';

/** For all responses, in the order of nginx's filters. */
export function responseActions(block: Block): Action[] {
  const { reader } = block;
  const more = block.accumulated('more_set_headers', 'more_clear_headers').flatMap((directive) => {
    const { headers, conditions, options } = moreHeaders(reader, directive);
    const append = options.has('-a') ? { append: true } : {};
    return headers.map((header): Action => ({ responseHeader: { ...header, ...conditions, ...append } }));
  });
  const added = block.nearest('add_header').flatMap((directive): Action[] => {
    const [name = '', value = '', always] = directive.args;
    if ((always ?? 'always') !== 'always') return reader.invalid(directive, 'has too many arguments; quote the value');
    if (!isHeaderName(name)) return reader.skipped(directive, badName);
    if (!reader.knows(directive, value, false)) return [];
    const append = !/^(content-type|etag|last-modified)$/i.test(name);
    return [{ responseHeader: { name, value, append, ...(always === undefined ? { statuses } : {}) } }];
  });
  return [...more, ...expiry(block), ...added, ...charset(block)];
}

function expiry(block: Block): Action[] {
  const directive = block.setting('expires');
  if (directive === undefined || block.is('expires', 'off')) return [];
  const [time = ''] = directive.args;
  if (time === 'epoch') return expiryHeaders('Thu, 01 Jan 1970 00:00:01 GMT', 'no-cache');
  if (time === 'max') return expiryHeaders('Thu, 31 Dec 2037 23:55:55 GMT', 'max-age=315360000');
  const ms = parseTime(time.replace(/^[+-]/, ''));
  if (ms === null) return block.reader.skipped(directive, 'use a time such as `1h`, `epoch`, `max` or `off`');
  const seconds = Math.floor(ms / 1000) * (time.startsWith('-') ? -1 : 1);
  return expiryHeaders(`\${date_in_${seconds}}`, seconds < 0 ? 'no-cache' : `max-age=${seconds}`);
}

function expiryHeaders(date: string, control: string): Action[] {
  return [
    { responseHeader: { name: 'Expires', value: date, statuses } },
    { responseHeader: { name: 'Cache-Control', value: control, statuses } },
  ];
}

function charset(block: Block): Action[] {
  const name = block.setting('charset')?.args[0] ?? 'off';
  const matches = String.raw`^(text/(?:html|xml|plain)|application/(?:javascript|rss\+xml))$`;
  return name === 'off'
    ? []
    : [{ replaceInResponseHeader: { name: 'Content-Type', matches, with: `$1; charset=${name}` } }];
}

/** These steps change the request itself, so authentication sees the changes. */
export function inputSteps(block: Block): Step[] {
  return block.accumulated('more_set_input_headers', 'more_clear_input_headers').flatMap((directive) => {
    const { headers, conditions, options } = moreHeaders(block.reader, directive);
    const types = conditions.contentTypes?.map(quoteRegexp).join('|');
    return headers.map((header) => {
      const when: Condition[] = types === undefined ? [] : [{ value: '$content_type', matches: `^(?:${types})$` }];
      if (options.has('-r')) when.push({ value: `\${http_${header.name}}`, equals: '', not: true });
      return { when, do: [{ requestHeader: header }] };
    });
  });
}

function moreHeaders(reader: Reader, directive: Directive) {
  const [clears, isInput] = [directive.name.includes('clear'), directive.name.includes('input')];
  const headers: { name: string; value: string }[] = [];
  const conditions: { statuses?: number[]; contentTypes?: string[] } = {};
  const options = new Set<string>();
  const args = directive.args.values();
  const list = (): string[] => (args.next().value ?? '').trim().split(/\s+/);
  for (const arg of args) {
    if (arg === '-s') (conditions.statuses ??= []).push(...list().map(Number));
    else if (arg === '-t') (conditions.contentTypes ??= []).push(...list());
    else if (arg === '-a' || arg === '-r') options.add(arg);
    else {
      // The module also ends a name at white space.
      const [, name = '', text = ''] = /^\s*([^\s:]*)[\s:]?(.*)$/s.exec(arg) ?? [];
      const value = clears ? '' : text.trim().replaceAll(/[\r\n]\s*/g, ' ');
      if (isHeaderName(value === '' ? name.replace(/\*$/, '') : name)) {
        if (reader.knows(directive, value, isInput)) headers.push({ name, value });
      } else if (isInput) reader.unsupported(directive, `cannot be applied: ${badName}`);
      else reader.skipped(directive, badName);
    }
  }
  return { headers, conditions, options };
}

/** `proxy_set_header` and `grpc_set_header`. Backends may trust these headers, so a fault closes the paths. */
export function proxyHeaders(reader: Reader, directives: readonly Directive[]): Action[] {
  return directives.flatMap((directive) => {
    const [name = '', value = ''] = directive.args;
    if (!isHeaderName(name)) return reader.unsupported(directive, `cannot be applied: ${badName}`);
    return reader.knows(directive, value) ? [requestHeader(name, value)] : [];
  });
}

/** For the response of the backend, before the gateway adds headers. */
export function upstreamActions(block: Block): Action[] {
  const { reader } = block;
  const hidden = block.nearest('proxy_hide_header', 'grpc_hide_header').flatMap((directive) => {
    const [name = ''] = directive.args;
    return isHeaderName(name) ? [responseHeader(name, '')] : reader.skipped(directive, badName);
  });
  const directives = ['proxy_redirect', 'proxy_cookie_domain', 'proxy_cookie_path', 'proxy_cookie_flags'];
  const replaced = directives
    .flatMap((name) => block.nearest(name))
    .flatMap((directive) => {
      const actions = replacements(reader, directive);
      const problem = regexpProblem(actions[0]?.replaceInResponseHeader?.matches ?? '');
      return problem === '' ? actions : reader.skipped(directive, `the expression ${problem}; write it in RE2 syntax`);
    });
  return [...hidden, ...replaced];
}

function replacements(reader: Reader, directive: Directive): Action[] {
  const { name, args } = directive;
  const [from = '', to] = args;
  if (to === undefined || !reader.knows(directive, to, false)) return [];
  if (name === 'proxy_redirect') return [redirectReplacement(from, to)];
  if (name !== 'proxy_cookie_flags') return [cookieReplacement(name.endsWith('path') ? 'path' : 'domain', from, to)];
  const [, start, middle = '', end] = /^~(\^?)(.*?)(\$?)$/s.exec(from) ?? ['', '^', quoteRegexp(from), '$'];
  const cookie = `${start === '' ? '[^=]*' : ''}(?:${middle})${end === '' ? '[^=]*' : ''}=.*`;
  return args.slice(1).flatMap((flag) => {
    const removed = /^no(secure|httponly|samesite)$/i.exec(flag)?.[1];
    const added = cookieFlags.find((one) => one.toLowerCase() === flag.toLowerCase());
    const attribute = removed ?? added?.replace(/=.*/, '');
    if (attribute === undefined) return reader.unsupported(directive, 'has an unknown flag; use one such as `secure`');
    const removal = inCookie(
      String.raw`(${cookie});\s*${attribute}(?:=[^;]*)?(?P<attributes>;.*|$)`,
      '$1${attributes}',
    );
    return added === undefined ? [removal] : [removal, inCookie(`(${cookie})`, `$1; ${added}`)];
  });
}

const cookieFlags = ['Secure', 'HttpOnly', 'SameSite=Strict', 'SameSite=Lax', 'SameSite=None'];

function inCookie(pattern: string, replacement: string): Action {
  return { replaceInResponseHeader: { name: 'Set-Cookie', matches: `(?i)^${pattern}`, with: replacement } };
}
