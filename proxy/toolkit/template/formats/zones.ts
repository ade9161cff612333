// Offsets and names of time zones, from Node's own data.

export interface Zone {
  /** Seconds east of Greenwich. */
  offsetAt(seconds: number): number;
  /** Such as `CET`; `` if the zone has no name. */
  nameAt(seconds: number): string;
}

export function fixedZone(name: string, offset: number): Zone {
  return { offsetAt: () => offset, nameAt: () => name };
}

export const utc = fixedZone('UTC', 0);

const known = new Map<string, Zone | null>();
const maxCachedZones = 1000;

/** Accepts names such as `Europe/Berlin`, and `Local` for the zone of the gateway. Null if the zone does not exist. */
export function zoneOf(name: string): Zone | null {
  if (name === '' || name === 'UTC') return utc;
  const zone = known.get(name);
  if (zone !== undefined) return zone;
  const found = name === 'Local' ? zoneOf(Intl.DateTimeFormat().resolvedOptions().timeZone) : readZone(name);
  if (known.size < maxCachedZones) known.set(name, found);
  return found;
}

/** Each locale only has short names for the zones of its region. */
const locales = ['en-US', 'en-GB', 'en-AU', 'en-NZ', 'en-IN', 'en-ZA'];

/** Zones without a short name in any of them. */
const otherNames: Readonly<Record<string, string>> = {
  'Asia/Tokyo': 'JST',
  'Asia/Seoul': 'KST',
  'Asia/Shanghai': 'CST',
  'Asia/Taipei': 'CST',
  'Asia/Hong_Kong': 'HKT',
  'Asia/Manila': 'PST',
};

function readZone(name: string): Zone | null {
  if (!/^[A-Za-z][\w+/-]*$/.test(name)) return null;
  let offsets: Intl.DateTimeFormat;
  try {
    offsets = new Intl.DateTimeFormat('en-US', { timeZone: name, timeZoneName: 'longOffset' });
  } catch {
    return null;
  }
  const names = locales.map((locale) => new Intl.DateTimeFormat(locale, { timeZone: name, timeZoneName: 'short' }));
  return {
    offsetAt(seconds) {
      const [, sign, hours = '0', minutes = '0', rest = '0'] =
        /GMT([-+])(\d\d):(\d\d)(?::(\d\d))?$/.exec(offsets.format(seconds * 1000)) ?? [];
      const size = Number(hours) * 3600 + Number(minutes) * 60 + Number(rest);
      return sign === '-' ? -size : size;
    },
    nameAt(seconds) {
      for (const format of names) {
        const part = format.formatToParts(seconds * 1000).find(({ type }) => type === 'timeZoneName');
        if (part !== undefined && /^[A-Z]{3,5}$/.test(part.value)) return part.value;
      }
      return otherNames[name] ?? '';
    },
  };
}
