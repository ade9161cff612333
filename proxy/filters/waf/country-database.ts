// Opens a database in MaxMind's format, and looks up the country of an address in it. The format also holds other
// data, such as autonomous systems. Such a database is refused, because no list of countries would ever match.

import { readFile, realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { Reader } from 'mmdb-lib';
import { memberOf, textOf } from '#proxy/common/primitives/mapping.ts';

export type CountryDatabase = Reader<object>;

const maxDatabaseBytes = 256 * 1024 * 1024;
/**
 * hasCountries() gives up after this many networks. In a database of countries, one of the first few networks has a
 * country.
 */
const maxNetworksSearched = 10_000;

// The filters of a thread share a database for as long as one of them holds it. The key is the file's path and its
// ctime.
const loading = new Map<string, Promise<CountryDatabase>>();
const loaded = new Map<string, WeakRef<CountryDatabase>>();
const unloaded = new FinalizationRegistry<string>((key) => {
  if (loaded.get(key)?.deref() === undefined) loaded.delete(key);
});

export async function openCountryDatabase(
  configured: string,
  roots: readonly string[] | null,
): Promise<CountryDatabase> {
  const field = `geoIPBlocker.dbPath: ${JSON.stringify(configured)}`;
  let database: CountryDatabase;
  try {
    database = await openDatabase(configured, roots);
    if (hasCountries(database)) return database;
  } catch {
    // All these failures give the same message, so that tenants learn nothing about the proxy's files.
    const where = roots === null ? '' : ' within `--file-roots`';
    throw new Error(`${field} is no readable MaxMind database${where}; put one there`);
  }
  const edition = JSON.stringify(textOf(database.metadata.databaseType).slice(0, 80));
  throw new Error(`${field} is the edition ${edition}, which has no countries; use a Country or City edition`);
}

/** The ISO code in upper case, or `` if the database has none for the address. */
export function countryOf(database: CountryDatabase, address: string): string {
  return codeIn(database.get(address));
}

/**
 * MaxMind and DB-IP put the country code in a nested object. IPinfo and others put it at the top level of the record.
 */
function codeIn(record: unknown): string {
  const country = memberOf(record, 'country');
  const code = textOf(
    memberOf(country, 'iso_code') ??
      memberOf(memberOf(record, 'registered_country'), 'iso_code') ??
      memberOf(record, 'country_code') ??
      country,
  );
  return code.length === 2 ? code.toUpperCase() : '';
}

/** Searches the records for a country code. The name of the database's edition is free text, and so proves nothing. */
function hasCountries(database: CountryDatabase): boolean {
  const bits = database.metadata.ipVersion === 6 ? 128 : 32;
  let address = 0n;
  for (let searched = 0; searched < maxNetworksSearched && address < 1n << BigInt(bits); searched++) {
    const [record, prefixLength] = database.getWithPrefixLength(formatAddress(address, bits));
    if (codeIn(record) !== '') return true;
    address += 1n << BigInt(bits - prefixLength);
  }
  return false;
}

function formatAddress(address: bigint, bits: number): string {
  const hex = address.toString(16).padStart(bits / 4, '0');
  return bits === 32 ? Buffer.from(hex, 'hex').join('.') : hex.replaceAll(/.{4}(?!$)/g, '$&:');
}

async function openDatabase(configured: string, roots: readonly string[] | null): Promise<CountryDatabase> {
  const file = await realpath(configured);
  const folders = await Promise.all((roots ?? []).map((root) => realpath(root).catch(() => root)));
  const isAllowed = roots === null || folders.some((folder) => file.startsWith(path.join(folder, path.sep)));
  const facts = await stat(file);
  if (!isAllowed || !facts.isFile() || facts.size > maxDatabaseBytes) throw new Error('not allowed');
  const key = `${file} ${facts.ctimeMs}`;
  return loaded.get(key)?.deref() ?? (await loading.getOrInsertComputed(key, () => load(file, key)));
}

async function load(file: string, key: string): Promise<CountryDatabase> {
  try {
    const database = new Reader<object>(await readFile(file));
    loaded.set(key, new WeakRef(database));
    unloaded.register(database, key);
    return database;
  } finally {
    loading.delete(key);
  }
}
