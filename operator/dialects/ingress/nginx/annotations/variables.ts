// Variables in annotations. Most are the proxy's own variables; the rest describe the Ingress and are known at compile
// time.

import { isBuiltIn, variablesIn } from '#proxy/filters/schemas.ts';
import type { Keys } from './keys.ts';

export const placeVariables = [
  'namespace',
  'ingress_name',
  'service_name',
  'service_port',
  'location_path',
  'proxy_upstream_name',
  'proxy_host',
] as const;

export type PlaceVariable = (typeof placeVariables)[number];

export function unknownVariable(text: string, own: ReadonlySet<string> = new Set()): string | undefined {
  return variablesIn(text).find(
    (name) => !isBuiltIn(name) && !own.has(name) && !placeVariables.some((one) => one === name),
  );
}

/** Like unknownVariable(), but allows for variables that the Ingress's snippets define. */
export function unknownVariableIn(keys: Keys, text: string): string | undefined {
  const snippets = `${keys.text('configuration-snippet') ?? ''} ${keys.text('server-snippet') ?? ''}`;
  return unknownVariable(text, new Set(variablesIn(snippets)));
}

export function textWithVariables(keys: Keys, key: string): string | undefined {
  const text = keys.line(key);
  const unknown = unknownVariableIn(keys, text ?? '');
  if (unknown === undefined) return text;
  keys.setVerdict(
    key,
    'unsupported',
    `there is no variable \`$${unknown.slice(0, 80)}\`; use one that \`easegress docs rewriter\` lists`,
  );
  return undefined;
}
