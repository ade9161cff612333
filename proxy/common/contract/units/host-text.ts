import type { HostMatch } from './units.ts';

/** Formats a host as a user would write it, with `~` before a regular expression. */
export function hostText({ kind, value }: HostMatch): string {
  switch (kind) {
    case 'exact':
      return value;
    case 'suffix':
    case 'label':
      return `*${value}`;
    case 'prefix':
      return `${value}*`;
    case 'regexp':
      return `~${value}`;
    default:
      return kind satisfies never;
  }
}
