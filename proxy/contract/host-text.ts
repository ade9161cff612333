import type { HostMatch } from './units.ts';

/** As a person would write it, with `~` before an expression. */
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
