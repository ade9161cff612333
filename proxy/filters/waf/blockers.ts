// Checks a client against the WAF's `ipBlocker` and `geoIPBlocker`, without Coraza. A deny list overrides an allow
// list.

import { readFile, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { LRUCache } from 'lru-cache';
import { type CountryResponse, Reader } from 'mmdb-lib';
import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import type { WafSpec } from './schema.ts';

/** Returns why the client is refused, or ``. */
export type Blocker = (address: string) => string;

export async function createBlocker({ ipBlocker, geoIPBlocker }: WafSpec, scope: FilterScope): Promise<Blocker> {
  const { whitelist = [], blacklist = [] } = ipBlocker ?? {};
  const [allowed, denied] = [new CidrSet(whitelist), new CidrSet(blacklist)];
  const byCountry = geoIPBlocker && (await countryBlocker(geoIPBlocker, scope));
  return (address) =>
    denied.has(address) || (whitelist.length > 0 && !allowed.has(address))
      ? '`ipBlocker` refuses the address'
      : (byCountry?.(address) ?? '');
}

async function countryBlocker(spec: NonNullable<WafSpec['geoIPBlocker']>, scope: FilterScope): Promise<Blocker> {
  const codes = (list: readonly string[]) => new Set(list.map((code) => code.toUpperCase()));
  const [allowed, denied] = [codes(spec.allowedCountries), codes(spec.deniedCountries)];
  const open = () => openDatabase(spec.dbPath, scope.fileRoots);
  let database = await open();
  scope.background(spec.dbPath, async () => (database = await open()), 60_000);
  return (address) => {
    const isCovered = database.metadata.ipVersion === 6 || !address.includes(':');
    const found = isCovered ? database.get(address) : null;
    const country = (found?.country ?? found?.registered_country)?.iso_code ?? 'unknown';
    return denied.has(country) || (allowed.size > 0 && !allowed.has(country))
      ? `\`geoIPBlocker\` refuses the country (${country})`
      : '';
  };
}

const maxDatabaseBytes = 256 * 1024 * 1024;
/** The open MaxMind databases, shared by the filters of a thread. Key: the file and the time of its last change. */
const databases = new LRUCache<string, Reader<CountryResponse>, string>({
  max: 4,
  fetchMethod: async (_key, _stale, { context: file }) => new Reader(await readFile(file)),
});

/** All failures give the same message, so that tenants learn nothing about the proxy's files. */
async function openDatabase(stated: string, roots: readonly string[] | null): Promise<Reader<CountryResponse>> {
  try {
    const file = await realpath(stated);
    const folders = await Promise.all((roots ?? []).map((root) => realpath(root).catch(() => root)));
    const isAllowed = roots === null || folders.some((folder) => file.startsWith(path.join(folder, path.sep)));
    const facts = await stat(file);
    if (!isAllowed || !facts.isFile() || facts.size > maxDatabaseBytes) throw new Error('not allowed');
    return await databases.forceFetch(`${file} ${facts.ctimeMs}`, { context: file });
  } catch {
    const where = roots === null ? '' : ' within `--file-roots`';
    throw new Error(
      `geoIPBlocker.dbPath: ${JSON.stringify(stated)} is no readable MaxMind database${where}; put one there`,
    );
  }
}
