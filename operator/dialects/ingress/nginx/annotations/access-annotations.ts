// Finds the annotations by which an Ingress keeps somebody away from its own paths.

import { isOff } from '#operator/dialects/ingress/resources/misspelt-annotations.ts';
import { parseSnippet } from '../snippets/parser.ts';
import { refusalsOf } from '../snippets/refusals.ts';
import { catalogue } from './catalogue.ts';
import type { Translation } from './translate.ts';

/** One text for each such annotation. Annotations with the same effect have equal texts. */
export function accessAnnotations(translation: Translation, namespace: string): string[] {
  return Object.entries(translation.configured).flatMap(([key, written]) => {
    const value = written.trim();
    if (!keepsSomebodyOut(key, value, translation)) return [];
    if (key.endsWith('-source-range')) {
      const networks = value.split(/[\s,]+/).map((one) => one.replace(/(?<=\.\d+)\/32$/, ''));
      return `${key.replace('whitelist', 'allowlist')}: ${networks.toSorted().join()}`;
    }
    const isLocalName = catalogue.keys.get(key)?.names !== undefined && !value.includes('/');
    return `${key}: ${isLocalName ? `${namespace}/` : ''}${value}`;
  });
}

/** Limits admit everybody. Client certificates and server snippets apply to all paths of the host. */
function keepsSomebodyOut(key: string, value: string, { route }: Translation): boolean {
  if (key === 'configuration-snippet') {
    const directives = route.snippets === null ? [] : parseSnippet(value, key);
    return 'problem' in directives || refusalsOf(directives).length > 0;
  }
  if (isOff(key, value)) return false;
  if (/^(?:white|allow|deny)list-source-range$/.test(key)) return route.addressRules.length > 0;
  if (/^auth-(?:type|secret|url|snippet|proxy-set-headers)$/.test(key)) return route.authentication.length > 0;
  // A firewall that only logs is not in `entrance`.
  return /^(?:enable-modsecurity|enable-owasp-core-rules|modsecurity-snippet)$/.test(key) && route.entrance.length > 0;
}
