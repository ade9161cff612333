// Texts with variables: `$name`, `${name}`, the groups `$1` to `$9`, and `$$` for a dollar sign. They are compiled once per
// filter. Values are only ever inserted, never read as variables again.

import { builtIn, type Getter } from './built-in.ts';
import { forPath, forQuery, forUrl, toBytes } from './bytes.ts';

const variable = /\$(?:\$|([1-9]|[a-z_]\w*)|\{([^{}\s]+)\})/gi;

/** A few assignments such as `$a$a` would otherwise fill the memory. */
const maxValueLength = 256 * 1024;

type Part = string | { readonly name: string };

/** Names in lower case, without groups. */
export function variablesIn(text: string): string[] {
  return partsOf(text).flatMap((part) => (typeof part === 'string' || isGroup(part.name) ? [] : [part.name]));
}

export function isBuiltIn(name: string): boolean {
  return builtIn(name) !== null;
}

/** Escapes a text so that it is taken literally. */
export function literal(text: string): string {
  return text.replaceAll('$', () => '$$');
}

/** The bytes of a text without variables, else null. */
export function constantOf(text: string): string | null {
  const [first = '', ...others] = partsOf(text);
  return others.length === 0 && typeof first === 'string' ? first : null;
}

/** `escape` is applied to the value of each variable. */
export function compileText(text: string, escape?: (bytes: string) => string): Getter {
  return concatenation(
    partsOf(text).map((part): string | Getter => {
      if (typeof part === 'string') return part;
      const get = getterOf(part.name);
      return escape === undefined ? get : (variables) => escape(get(variables));
    }),
  );
}

/** For a URL or a part of one. Values from the decoded path are escaped again; the result is printable ASCII. */
export function compileUrl(text: string, start: 'path' | 'query' = 'path'): Getter {
  let inQuery = start === 'query';
  return concatenation(
    partsOf(text).map((part): string | Getter => {
      if (typeof part === 'string') {
        inQuery ||= part.includes('?');
        return forUrl(part);
      }
      const get = getterOf(part.name);
      const escape = inQuery ? forQuery : forPath;
      if (isGroup(part.name)) return (variables) => (variables.hasDecodedGroups ? escape : forUrl)(get(variables));
      const safe = part.name === 'uri' || part.name === 'document_uri' ? escape : forUrl;
      return (variables) => safe(get(variables));
    }),
  );
}

function partsOf(text: string): Part[] {
  const parts: Part[] = [];
  let plain = '';
  let from = 0;
  for (const found of text.matchAll(variable)) {
    plain += text.slice(from, found.index);
    from = found.index + found[0].length;
    const name = found[1] ?? found[2];
    if (name === undefined) {
      plain += '$';
      continue;
    }
    parts.push(toBytes(plain), { name: name.toLowerCase() });
    plain = '';
  }
  return [...parts, toBytes(plain + text.slice(from))].filter((part) => part !== '');
}

function isGroup(name: string): boolean {
  return /^\d+$/.test(name);
}

function getterOf(name: string): Getter {
  if (isGroup(name)) {
    const index = Number(name);
    return ({ groups }) => groups[index] ?? '';
  }
  const get = builtIn(name);
  if (get === null) return (variables) => variables.get(name) ?? '';
  return (variables) => variables.get(name) ?? get(variables);
}

function concatenation(parts: readonly (string | Getter)[]): Getter {
  const [only = ''] = parts;
  if (parts.length <= 1) return typeof only === 'string' ? () => only : only;
  return (variables) => {
    let text = '';
    for (const part of parts) {
      text += typeof part === 'string' ? part : part(variables);
      if (text.length > maxValueLength) throw new RangeError(`a text with variables exceeds ${maxValueLength} bytes`);
    }
    return text;
  };
}
