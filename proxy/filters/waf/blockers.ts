// Checks a client against the WAF's `ipBlocker` and `geoIPBlocker`, without Coraza. A deny list overrides an allow
// list.

import { CidrSet } from '#proxy/common/primitives/net/ip.ts';
import type { FilterScope } from '#proxy/pipeline/filter.ts';
import { countryOf, openCountryDatabase } from './country-database.ts';
import type { WafSpec } from './schema.ts';

/** Returns why the client is refused, or ``. */
export type Blocker = (address: string) => string;

interface Scope extends Pick<FilterScope, 'fileRoots'> {
  background(key: string, fetch: () => Promise<unknown>, refreshMs: number): unknown;
}

export async function createBlocker({ ipBlocker, geoIPBlocker }: WafSpec, scope: Scope): Promise<Blocker> {
  const { whitelist = [], blacklist = [] } = ipBlocker ?? {};
  const [allowed, denied] = [new CidrSet(whitelist), new CidrSet(blacklist)];
  const byCountry = geoIPBlocker && (await countryBlocker(geoIPBlocker, scope));
  return (address) =>
    denied.has(address) || (whitelist.length > 0 && !allowed.has(address))
      ? '`ipBlocker` refuses the address'
      : (byCountry?.(address) ?? '');
}

/** The European Union writes these two countries differently from ISO 3166, and many lists follow it. */
const isoCodes: Readonly<Record<string, string>> = { UK: 'GB', EL: 'GR' };

/** Matches 2000::/3, the public IPv6 addresses. Other IPv6 addresses are local, and have no country in any database. */
const publicIpv6 = /^[23][\da-f]{3}:/i;

async function countryBlocker(spec: NonNullable<WafSpec['geoIPBlocker']>, scope: Scope): Promise<Blocker> {
  const codes = (list: readonly string[]) =>
    new Set(list.map((code) => code.toUpperCase()).map((code) => isoCodes[code] ?? code));
  const [allowed, denied] = [codes(spec.allowedCountries), codes(spec.deniedCountries)];
  const open = () => openCountryDatabase(spec.dbPath, scope.fileRoots);
  let database = await open();
  scope.background(spec.dbPath, async () => (database = await open()), 60_000);
  return (address) => {
    const isCovered = database.metadata.ipVersion === 6 || !address.includes(':');
    if (!isCovered && denied.size > 0 && publicIpv6.test(address))
      return '`geoIPBlocker` cannot tell the country, because its database has no IPv6 addresses';
    const country = (isCovered && countryOf(database, address)) || 'unknown';
    return denied.has(country) || (allowed.size > 0 && !allowed.has(country))
      ? `\`geoIPBlocker\` refuses the country (${country})`
      : '';
  };
}
