// Decides whether an annotation or field that stands in the wrong place of a file was meant to restrict access.

import type { RawObject, Stray } from '#operator/resources/object.ts';
import { resemblesRequiredFilters } from '#operator/resources/required-filters.ts';
import { nginxPrefix } from '../nginx/annotations/catalogue.ts';
import { resemblesFilters } from './filters-annotation.ts';
import { isOff, restrictionOfNginx, splitAnnotation } from './misspelt-annotations.ts';

/**
 * Annotations whose loss lets no stranger in. A rate limit admits every client, an optional client certificate refuses
 * nobody, and the default depth of a certificate chain is no higher than these values.
 */
const keepsNobodyOut = /^(?:limit-|auth-tls-verify-depth: [1-9]|auth-tls-verify-client: optional)/;

/** Returns what to do if it restricts access, and otherwise null. */
export function strayRestriction({ name, value }: Stray, annotations: RawObject['annotations']): string | null {
  if (value === undefined) return `put \`${name}\` below \`spec\``;
  // A copy that is left over, or that a YAML anchor holds, loses nothing.
  const isCopy = [name, name.replace('/whitelist-', '/allowlist-')].some((one) => Object.hasOwn(annotations, one));
  const { key, isMeantForUs } = splitAnnotation(name);
  if (isCopy || isOff(name, value) || keepsNobodyOut.test(`${key}: ${value}`)) return null;
  const isKnown = restrictionOfNginx(key, false) !== null || /^(?:allow|block)-ips$/.test(key);
  const restricts =
    (isKnown && (isMeantForUs || name.startsWith(nginxPrefix))) ||
    resemblesFilters(name) ||
    resemblesRequiredFilters(name);
  return restricts ? 'put it directly below `metadata.annotations`, with a text as its value' : null;
}
