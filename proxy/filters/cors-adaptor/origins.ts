// Configured origins. Browsers send `scheme://host[:port]`, but people often copy a URL from the address bar.

/** As a browser sends it: in lower case and Punycode, without a trailing slash or the default port. */
export function canonicalOrigin(text: string): string {
  const origin = text.toLowerCase();
  // Shortening `https://*:443` or `https://*/` would allow far more than intended.
  if (origin.includes('*')) return origin.replace(/(?<!\*)\/$/, '');
  return /^https?:\/\/[^/\\?#@]+\/?$/.test(origin) ? (URL.parse(origin)?.origin ?? origin) : origin;
}

/** The suggested correction if no browser would send this origin, or null. */
export function originRemedy(text: string): string | null {
  const origin = canonicalOrigin(text);
  if (/[,\s]/.test(origin)) return 'make each origin a separate list item';
  if (/[\^$\\(|]|\/\.\*/.test(origin))
    return 'use one `*` instead of a regular expression, as in `https://*.example.com`';
  if (/:\/\/.*[/?#]/.test(origin)) return 'remove everything after the host and port';
  return origin === 'null' || /:\/\/|^(?:https?:?)?\*/.test(origin) ? null : 'add the scheme, such as `https://`';
}
