// User names in LDAP. A directory ignores case, width and extra spaces when it compares names (RFC 4518), so one account
// has many spellings. Only the one that the directory stores may be passed on.

/** Escapes everything but letters and digits (RFC 4514 2.4), so that a name cannot alter the rest of the DN. */
export function escapedForDn(user: string): string {
  return Buffer.from(user)
    .toString('latin1')
    .replace(/[^a-z0-9]/gi, (byte) => `\\${byte.charCodeAt(0).toString(16).padStart(2, '0')}`);
}

/** The value that names an entry. If `attribute` is given, null if the entry is named by another attribute. */
export function nameInDn(dn: string, attribute?: string): string | null {
  const [, type, value] = /^([^=]+)=((?:[^,+\\]|\\.)+)/s.exec(Buffer.from(dn).toString('latin1')) ?? [];
  if (value === undefined || (attribute !== undefined && type?.toLowerCase() !== attribute.toLowerCase())) return null;
  const bytes = value.replace(/\\([\da-f]{2}|.)/gis, (_, escape: string) =>
    escape.length === 2 ? String.fromCharCode(Number.parseInt(escape, 16)) : escape,
  );
  return Buffer.from(bytes, 'latin1').toString();
}

/**
 * The user name of an entry that was fetched with one attribute. If there are several values, the choice is
 * deterministic.
 */
export function nameOfEntry(entry: { readonly dn: string }, attribute: string): string | null {
  const { dn, ...attributes } = entry;
  // A directory returns an attribute under its canonical name: `uid` for `userid`.
  const names = Object.values(attributes)
    .flat()
    .filter((value) => typeof value === 'string');
  return (names.length > 1 ? nameInDn(dn, attribute) : null) ?? names.toSorted()[0] ?? null;
}

/** A canonical form for all spellings, used if the directory does not reveal the stored spelling. */
export function foldedName(user: string): string {
  const visible = user.normalize('NFKC').replace(/\p{Default_Ignorable_Code_Point}/gu, '');
  return visible.toLowerCase().normalize('NFKC').replace(/\s+/g, ' ').trim();
}
