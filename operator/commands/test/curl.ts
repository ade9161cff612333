// Reads the curl command of a test. Nothing is given to a shell, and an option that we do not know is an error.

import { validateHeaderName } from 'node:http';
import { gzipSync } from 'node:zlib';
import { quoted, sizeText } from '#proxy/common/primitives/text/wording.ts';

export const maxBodyBytes = 64 * 1024 * 1024;

export type ReadFile = (name: string) => Buffer;

export interface TestRequest {
  readonly method: string;
  readonly url: URL;
  /** Path and query as written, so that dot segments reach the gateway. */
  readonly target: string;
  readonly headers: readonly (readonly [name: string, value: string])[];
  readonly body: Buffer | undefined;
  readonly proxy: URL | undefined;
  readonly identity: { readonly cert: Buffer; readonly key: Buffer } | undefined;
  /** Names of the cookie jars to read and to write. */
  readonly jars: { readonly from: string | undefined; readonly to: string | undefined };
}

const withValue = [
  ...'-H --header,-X --request,-u --user,-A --user-agent,-x --proxy,-b --cookie,-c --cookie-jar'.split(','),
  ...'-d --data,--data-binary,--data-raw,--json,-E --cert,--key'.split(','),
].map((names) => names.split(' '));
const withoutValue = /^-[iIkNsSv]+$|^--(head|compressed|include|insecure|silent|verbose|path-as-is|http1\.1)$/;

export function readCurl(command: string, file: ReadFile): TestRequest {
  const words = wordsOf(command);
  const start = words.indexOf('curl');
  const piped = outputOf(words.slice(0, start));
  const options = optionsOf(words.slice(start + 1));
  const all = (name: string): string[] => options.flatMap(([key, value]) => (key === name ? [value] : []));
  const last = (name: string): string | undefined => all(name).at(-1);
  const [address = '', other] = all('');
  if (other !== undefined) throw new Error(`${quoted(other)} follows the URL; write one request, and quote spaces`);
  const body = bodyOf(options, (name) => (name === '-' ? piped : file(name)));
  const [url, user, cookie, cert, proxy] = [urlOf(address), last('-u'), last('-b'), last('-E'), last('-x')];
  if (proxy !== undefined && url.protocol === 'https:') throw new Error('-x only works with an http:// URL');
  const json = last('--json') === undefined ? undefined : 'application/json';
  const usual = {
    Host: url.host,
    'User-Agent': last('-A') ?? 'curl',
    Accept: json ?? '*/*',
    'Accept-Encoding': last('--compressed') && 'gzip',
    Authorization: user && `Basic ${Buffer.from(user).toString('base64')}`,
    Cookie: cookie?.includes('=') ? cookie : undefined,
    'Content-Type': body && (json ?? 'application/x-www-form-urlencoded'),
    'Content-Length': body && String(body.length),
  };
  const isHead = options.some(([name]) => /^-\w*I|^--head$/.test(name));
  return {
    method: last('-X') ?? (isHead ? 'HEAD' : body === undefined ? 'GET' : 'POST'),
    url,
    target: address.replace(/^(\w+:\/\/)?[^/?#]*\/?/, '/').replace(/#.*/, ''),
    headers: headersOf(all('-H'), usual),
    body,
    proxy: proxy === undefined ? undefined : urlOf(proxy),
    identity: cert === undefined ? undefined : { cert: file(cert), key: file(last('--key') ?? cert) },
    jars: { from: cookie, to: last('-c') },
  };
}

function wordsOf(command: string): string[] {
  const words: string[] = [];
  for (const [word] of command.matchAll(/(?:'[^']*'|"(?:\\.|[^"\\])*"|\\.|[^\s'"\\])+|\S/g)) {
    if (word.startsWith('#')) break;
    if (/^['"\\]$/.test(word)) throw new Error(`${word} has no end; close the quote`);
    const unquoted = (part: string): string => {
      if (part.startsWith('\\')) return part.slice(1);
      return part.startsWith("'") ? part.slice(1, -1) : part.slice(1, -1).replaceAll(/\\(["\\$`])/g, '$1');
    };
    words.push(word.replaceAll(/'[^']*'|"(?:\\.|[^"\\])*"|\\./g, unquoted));
  }
  return words;
}

/** Options by their first name. A URL has the name ``. */
function optionsOf(words: string[]): [name: string, value: string][] {
  const options: [string, string][] = [];
  for (let word = words.shift(); word !== undefined; word = words.shift()) {
    const flag = word.startsWith('--') ? word : word.slice(0, 2);
    const name = withValue.find((names) => names.includes(flag))?.[0];
    if (name !== undefined) {
      const value = word.slice(flag.length) || words.shift();
      if (value === undefined) throw new Error(`${flag} needs a value`);
      options.push([name, value]);
    } else if (withoutValue.test(word)) options.push([word, word]);
    else if (/^-\w\w/.test(word) && withoutValue.test(flag)) words.unshift(flag, `-${word.slice(2)}`);
    else if (word.startsWith('-')) throw new Error(`tests do not support curl's option ${word}; remove it`);
    else options.push(['', word]);
  }
  return options;
}

function urlOf(text: string): URL {
  const url = URL.parse(/^\w+:\/\//.test(text) ? text : `http://${text}`);
  if (url !== null && /^https?:$/.test(url.protocol) && url.username === '') return url;
  throw new Error('the request needs a URL such as https://shop.example/cart; set a user with -u');
}

/** As in curl, a given header replaces the usual one, and removes it if it is empty. */
function headersOf(lines: readonly string[], usual: Record<string, string | undefined>): TestRequest['headers'] {
  const written = lines.map((line) => {
    const [, name, value = ''] = /^([^:]+):\s*(.*)$/.exec(line) ?? [];
    if (name === undefined) throw new Error("-H needs a header, as in -H 'Name: value'");
    validateHeaderName(name);
    return [name, value] as const;
  });
  const names = new Set(written.map(([name]) => name.toLowerCase().replace('transfer-encoding', 'content-length')));
  const kept = Object.entries(usual).filter(([name]) => !names.has(name.toLowerCase()));
  return [...kept, ...written].flatMap(([name, value]) => (value ? [[name, value] as const] : []));
}

function bodyOf(options: readonly [string, string][], file: ReadFile): Buffer | undefined {
  const parts = options.flatMap(([name, value]) => {
    if (!/^-d|^--(data|json)/.test(name)) return [];
    if (name === '--data-raw' || !value.startsWith('@')) return Buffer.from(value).toString('latin1');
    const bytes = file(value.slice(1)).toString('latin1');
    return name === '-d' ? bytes.replaceAll(/[\r\n]/g, '') : bytes;
  });
  return parts.length === 0 ? undefined : Buffer.from(parts.join('&'), 'latin1');
}

/** The output of the commands in front of curl. */
function outputOf(words: readonly string[]): Buffer {
  const [, text, size] = /^(?:echo (.*) \| gzip|head -c (\d+) \/dev\/zero) \|$/.exec(words.join(' ')) ?? [];
  if (text !== undefined) return gzipSync(`${text}\n`);
  if (words.length === 0 || Number(size) <= maxBodyBytes) return Buffer.alloc(Number(size ?? 0));
  throw new Error(
    `only \`echo TEXT | gzip |\` and \`head -c BYTES /dev/zero |\`, up to ${sizeText(maxBodyBytes)}, may precede curl`,
  );
}
