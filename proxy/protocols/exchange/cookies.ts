import type { HeaderList } from './headers.ts';

/** Value of the first cookie with this name, or `` if there is none. */
export function cookieOf(headers: HeaderList, name: string): string {
  for (let at = headers.indexOf('cookie'); at !== -1; at = headers.indexOf('cookie', at + 1)) {
    for (const part of (headers.values[at] as string).split(';')) {
      const equals = part.indexOf('=');
      if (equals === -1 || part.slice(0, equals).trim() !== name) continue;
      return part
        .slice(equals + 1)
        .trim()
        .replace(/^"(.*)"$/, '$1');
    }
  }
  return '';
}
