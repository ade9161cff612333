// The flags of `easegress serve`, and the site that they describe.

import { statSync } from 'node:fs';
import { isIP } from 'node:net';
import { domainToASCII } from 'node:url';
import { z } from 'zod';
import { inGroup, offFlag, type ParsedArguments, SettingsError } from '#proxy/common/process/flags.ts';
import { isLocalName, localDomains } from './local-ca.ts';

const commaSeparated = z.string().transform((text) =>
  text
    .split(',')
    .map((item) => item.trim())
    .filter(Boolean),
);

export const serveSettings = z.strictObject({
  port: z
    .string()
    .transform(Number)
    .refine((port) => Number.isInteger(port) && port > 0 && port <= 65_535, 'a port from 1 to 65535')
    .optional()
    .describe('port to listen on; default: 8080, 8443 with a local --host, 443 with a public one'),
  address: z
    .string()
    .refine((address) => isIP(address) !== 0, 'an IP address such as 0.0.0.0')
    .optional()
    .describe('address to listen on; default: 127.0.0.1, or all with a public --host'),
  stripPrefix: offFlag.describe('remove the /PATH of each --to from its requests'),
  email: z.email('an address such as admin@example.com').optional().describe('contact for the CA of a public --host'),
  acmeDirectory: z
    .url({ protocol: /^https$/, error: 'a URL that starts with https://' })
    .optional()
    .describe("directory of the CA of a public --host; default: Let's Encrypt"),
  ...inGroup('openapi', {
    openapi: z.string().min(1, 'a file').optional().describe('OpenAPI document that the requests to --to must follow'),
    basePath: z
      .string()
      .startsWith('/', 'a path such as /v1')
      .optional()
      .describe('with --openapi: what precedes its paths; default: as in its `servers`'),
    validation: z
      .enum(['enforce', 'log'])
      .default('enforce')
      .describe('with --openapi: `log` passes invalid requests, and reports them'),
    passPaths: commaSeparated
      .refine((paths) => paths.every((path) => /^\/[^{}]*$/.test(path)), 'paths such as /docs,/static/*')
      .optional()
      .describe('with --openapi: paths that it lacks and that are open to all, comma-separated'),
    multiSegmentParameters: commaSeparated
      .optional()
      .describe('with --openapi: path parameters that can hold slashes, comma-separated'),
    forwardKey: offFlag.describe('with --openapi: pass API keys on to a server that checks them too'),
    serverSchemes: commaSeparated
      .optional()
      .describe('with --openapi: security schemes that only the server checks, comma-separated'),
    strictTimes: offFlag.describe('with --openapi: refuse times without a zone'),
    skipFormats: commaSeparated
      .optional()
      .describe('with --openapi: formats that are not checked, comma-separated, or `all`'),
    skipUnsupportedPatterns: offFlag.describe('with --openapi: leave patterns that cannot be run to the server'),
    apiName: z
      .string()
      .regex(/^[a-z](?:[a-z\d-]{0,48}[a-z\d])?$/, 'a name such as pets')
      .optional()
      .describe('with --openapi: name of the objects; default: api'),
  }),
  print: offFlag.describe('print the manifests for `easegress run`, and serve nothing'),
  stateDir: z
    .string()
    .default('')
    .describe('folder for the local CA and certificates; default: ~/.local/state/easegress/serve'),
});

export const siteFlags = ['--to', '--dir', '--host'];

/** `prefix` has no slash at its end, so it is empty for all paths. */
export type Mount = { readonly prefix: string } & ({ readonly urls: readonly string[] } | { readonly folder: string });

export interface Site extends z.infer<typeof serveSettings> {
  readonly port: number;
  /** Empty for all addresses. */
  readonly address: string;
  readonly hosts: readonly string[];
  readonly tls: 'none' | 'local' | 'acme';
  /** Longest prefix first. */
  readonly mounts: readonly Mount[];
}

export function siteOf(settings: z.infer<typeof serveSettings>, several: ParsedArguments['several']): Site {
  const hosts = [...new Set((several.get('--host') ?? []).flatMap((text) => text.split(',')).map(hostOf))];
  const tls = hosts.length === 0 ? 'none' : hosts.some(isLocalName) ? 'local' : 'acme';
  if (tls === 'local' && !hosts.every(isLocalName))
    throw new SettingsError('--host has both local and public names; serve them with one command each');
  const { port = { none: 8080, local: 8443, acme: 443 }[tls], address = tls === 'acme' ? '' : '127.0.0.1' } = settings;
  const targets = Map.groupBy((several.get('--to') ?? []).map(splitPrefix), ({ prefix }) => prefix);
  const mounts: Mount[] = [
    ...Array.from(targets, ([prefix, all]) => ({ prefix, urls: all.map(({ value }) => urlOf(value, port)) })),
    ...(several.get('--dir') ?? []).map(splitPrefix).map(({ prefix, value }) => ({ prefix, folder: folderOf(value) })),
  ];
  if (mounts.length === 0)
    throw new SettingsError('name a server or a folder, as in --to localhost:3000 or --dir dist');
  const twice = mounts.find(({ prefix }, index) => mounts.findIndex((other) => other.prefix === prefix) < index);
  if (twice !== undefined)
    throw new SettingsError(
      `the path ${twice.prefix || '/'} is served twice; give one its own, as in --to /api=localhost:4000`,
    );
  return {
    ...settings,
    port,
    address,
    hosts,
    tls,
    mounts: mounts.toSorted((a, b) => b.prefix.length - a.prefix.length),
  };
}

/** `/api=x`, `/api/=x` and `/api/*=x` all have the prefix `/api`. */
function splitPrefix(text: string): { prefix: string; value: string } {
  const [, prefix = '', value = text] = /^(\/[^=]*)=(.*)$/.exec(text) ?? [];
  return { prefix: prefix.replace(/\/*\*?$/, ''), value };
}

function urlOf(target: string, ownPort: number): string {
  const address = target.replace(/^:?(?=\d+$)/, 'localhost:');
  const url = URL.parse(address.includes('://') ? address : `http${address.endsWith(':443') ? 's' : ''}://${address}`);
  if (url === null || target.startsWith('/') || !/^(?:https?|h2c):\/\/[\w.:[\]-]+(?:\/[^?#]*)?$/.test(url.href))
    throw new SettingsError(
      `--to: ${JSON.stringify(target)} is invalid; expected a port, host:port, or an HTTP URL without user and query`,
    );
  if (Number(url.port) === ownPort && /^(?:(?:.+\.)?localhost|127\.0\.0\.1|0\.0\.0\.0)$/.test(url.hostname))
    throw new SettingsError(`--to ${target} is the gateway's own port; choose another one with --port`);
  return url.pathname === '/' ? url.href.slice(0, -1) : url.href;
}

function folderOf(folder: string): string {
  if (statSync(folder, { throwIfNoEntry: false })?.isDirectory() === true) return folder;
  throw new SettingsError(`--dir: there is no folder ${folder}; build the site, or correct the path`);
}

function hostOf(typed: string): string {
  const host = domainToASCII(typed.trim()).replace(/\.$/, '');
  const invalid = (expected: string) =>
    new SettingsError(`--host: ${JSON.stringify(typed)} is invalid; expected ${expected}`);
  if (!/^(?:\*\.)?[a-z\d-]+(?:\.[a-z\d-]+)*$/.test(host) || /[/:]/.test(typed))
    throw invalid('a name such as app.localhost, without scheme and port');
  if (isLocalName(host)) return host;
  if (isIP(host) !== 0) throw invalid('a name; to listen on an address, use --address');
  if (host.startsWith('*')) throw invalid('a single name; `easegress docs acme` explains wildcards');
  if (!host.includes('.') || /\.(?:lan|home|corp|localdomain)$/.test(host))
    throw invalid(`a public name, or one that ends in .${localDomains.join(', .')}`);
  return host;
}
