// Removes secrets from a value before a user sees it: debug pages, compile's output, diagnostics. The schema (`.meta({
// secret: true })`) decides what is secret. Where users choose the names, as for headers, a name such as `X-Api-Key`
// does too, unless the map states `secret: false`. A free-form value asks for that rule with `secret: 'byName'`.
// A union's field is secret if any of its options marks it. Changed parts are copied, so the input is not
// modified. Not for the hot path.

import { z } from 'zod';
import { canonicalJson } from '../canonical.ts';
import { hasPrivateKey } from '../crypto/pem.ts';
import { isMapping, ownValue, textOf } from '../mapping.ts';
import { isCredentialName } from '../text/credential-names.ts';
import { isElsewhere } from './sourced-text.ts';

/** Replaces a non-empty secret. */
export const redactedText = '<redacted>';

/**
 * Redacts secrets that can occur in any field: credentials in `http://user:password@host`, and the whole text if it
 * contains a private key. Users sometimes paste a key next to the certificate or in its place.
 */
export function withoutSecrets(text: string): string {
  if (text.length > 100 && holdsKey(text)) return redactedText;
  if (!text.includes('@')) return text;
  return text.replace(loginInUrl, `//${redactedText}@`).replace(loginBeforeHost, `${redactedText}@`);
}

/** Users paste passwords with `/`, `?` or `#` unencoded. Then the text after the colon is not a port. */
const loginInUrl = /\/\/(?:[^/?#\s:[]{0,256}:(?!\d+[/?])\S{1,512}|[^/?#\s]*)@/g;
/** `user:password@host:port`, without a scheme. */
const loginBeforeHost = /^[\w.-]+:(?!\/\/)\S{1,512}@(?=[\w.-]+:\d{1,5}(?:\/|$))/;

/** Long enough that words of a message rarely occur in a secret by chance; anything shorter reveals nothing. */
const fragment = 6;
const maxMessageLength = 1000;

/** Removes `secret` and fragments of it from a message. */
export function withoutValue(message: string, secret: string): string {
  const size = Math.min(fragment, secret.trim().length);
  if (size === 0) return message;
  const text = message.slice(0, maxMessageLength);
  let shown = '';
  let shownTo = 0;
  for (let at = 0; at + size <= text.length; at++) {
    if (!secret.includes(text.slice(at, at + size))) continue;
    if (at >= shownTo) shown += text.slice(shownTo, at) + redactedText;
    shownTo = at + size;
  }
  return shown + text.slice(shownTo);
}

/** Looks for `PRIVATE KEY` in plain text or in base64, where it has three possible alignments. */
function holdsKey(text: string): boolean {
  if (text.includes('PRIVATE KEY') || hasPrivateKey(text)) return true;
  return /UFJJVkFURSBLRV|BSSVZBVEUgS0VZ|QUklWQVRFIEtFW/.test(text.replace(/\s+/g, ''));
}

/**
 * The hash to display for a unit whose content is displayed as `shown`. With the rest of the content visible, the hash
 * would let a reader verify guesses of a short password. Private keys are too long to guess.
 */
export function shownHash(
  unit: { readonly kind: string; readonly hash: string; readonly content?: unknown },
  shown: unknown,
): string {
  const guessable = ['pipeline', 'rule'].includes(unit.kind) && canonicalJson(unit.content) !== canonicalJson(shown);
  return guessable ? redactedText : unit.hash;
}

export function redact(schema: z.ZodType, value: unknown): unknown {
  return redactNode(schema as unknown as SchemaNode, value, 0);
}

/** The parts of a zod schema that the walk reads; all are optional because each type has only some. */
interface SchemaNode {
  meta(): Record<string, unknown> | undefined;
  readonly def: {
    readonly type: string;
    readonly shape?: Readonly<Record<string, SchemaNode>>;
    readonly catchall?: SchemaNode;
    readonly element?: SchemaNode;
    readonly items?: readonly SchemaNode[];
    readonly rest?: SchemaNode | null;
    readonly valueType?: SchemaNode;
    readonly innerType?: SchemaNode;
    readonly options?: readonly SchemaNode[];
    readonly left?: SchemaNode;
    readonly right?: SchemaNode;
    readonly in?: SchemaNode;
    readonly out?: SchemaNode;
    readonly getter?: () => SchemaNode;
  };
}

/** Deeper than any spec; stops a value or a lazy schema that contains itself. */
const maxDepth = 64;

function redactNode(schema: SchemaNode, value: unknown, depth: number): unknown {
  if (value === undefined || value === null || value === '') return value;
  if (schema.meta()?.['secret'] === true || depth > maxDepth) return isElsewhere(value) ? value : redactedText;
  if (schema.meta()?.['secret'] === 'byName') return withoutNamedEntries(value);
  const { def } = schema;
  switch (def.type) {
    case 'object':
      return redactMembers(withoutNamedValue(value), depth, (key) => ownValue(def.shape, key) ?? def.catchall);
    case 'record':
      return redactMembers(
        schema.meta()?.['secret'] === false ? value : withoutNamedEntries(value),
        depth,
        () => def.valueType,
      );
    case 'array':
      return redactItems(value, depth, () => def.element);
    case 'tuple':
      return redactItems(value, depth, (index) => def.items?.[index] ?? def.rest ?? undefined);
    default: {
      const parts = [def.innerType, def.left, def.right, def.in, def.out, def.getter?.(), ...(def.options ?? [])];
      let result: unknown = value;
      for (const part of parts) if (part !== undefined) result = redactNode(part, result, depth + 1);
      return typeof result === 'string' ? withoutSecrets(result).replace(tokenInText, `$1${redactedText}`) : result;
    }
  }
}

/** A credential in a template, or a key in the query of a URL. Values that start with `$` or `{{` are variables. */
const tokenInText =
  /(\b(?:Bearer|Basic) (?=[\w.~+/:|-]{8})|[?&][\w-]{0,32}(?:key|token|secret|password|sig|signature)=)[\w.~+/=%!@*-][^\s&"'`,\]{}]*/gi;

/**
 * Redacts an object in which one field names a credential and another holds its value, such as `{name: X-Api-Key,
 * value: …}`, `{key: token, values: […]}` or `{value: $arg_token, equals: …}`.
 */
function withoutNamedValue(holder: unknown): unknown {
  if (!isMapping(holder) || !isCredentialName(textOf(holder['name'] ?? holder['key'] ?? holder['value'])))
    return holder;
  const fields = 'name' in holder || 'key' in holder ? ['value', 'values', 'regexp'] : ['equals', 'matches'];
  return Object.fromEntries(
    Object.entries(holder).map(([key, member]) => [
      key,
      fields.includes(key) ? withoutNamedEntries(member, true) : member,
    ]),
  );
}

/**
 * Redacts all strings under keys that name a credential. `valueFrom` and variables such as `$http_cookie` stay visible.
 */
function withoutNamedEntries(value: unknown, isSecret = false): unknown {
  if (typeof value === 'string') return isSecret && !/^(?:\$[a-z]+_[a-z_]+)?$/.test(value) ? redactedText : value;
  if (Array.isArray(value)) return value.map((item) => withoutNamedEntries(item, isSecret));
  if (!isMapping(value) || isElsewhere(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, member]) => [key, withoutNamedEntries(member, isSecret || isCredentialName(key))]),
  );
}

function redactMembers(value: unknown, depth: number, of: (key: string) => SchemaNode | undefined): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(
    Object.entries(value).map(([key, member]) => {
      const schema = of(key);
      return [key, schema === undefined ? member : redactNode(schema, member, depth + 1)];
    }),
  );
}

function redactItems(value: unknown, depth: number, of: (index: number) => SchemaNode | undefined): unknown {
  if (!Array.isArray(value)) return value;
  return value.map((item: unknown, index) => {
    const schema = of(index);
    return schema === undefined ? item : redactNode(schema, item, depth + 1);
  });
}
