// `easegress docs [PAGE]`: prints a page of the manual. Messages refer to pages by this command, which works wherever
// they appear: in a checkout, an installed package or the image.

import { existsSync, globSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import type { Terminal } from './terminal.ts';

/** Beside the bundle's chunks, or at the top of the source. A package only has the index in the first place. */
const places = ['../docs', '../../docs'];

export function docsCommand(argv: readonly string[], { out }: Pick<Terminal, 'out'>): number {
  const root = places
    .map((place) => path.join(import.meta.dirname, place))
    .find((place) => existsSync(path.join(place, 'reference')));
  if (root === undefined) throw new Error('this installation has no manual; install the package again');
  const pages = globSync('**/*.md', { cwd: root })
    .map((file) => file.slice(0, -'.md'.length))
    .toSorted();
  const [asked = 'README', more] = argv;
  if (more !== undefined) throw new SettingsError(`unexpected argument ${more}; name one page`);
  const wanted = simplified(asked.replace(/^docs\/|\.md$/g, ''));
  const named = pages.filter((page) => simplified(page) === wanted || simplified(path.basename(page)) === wanted);
  // The guide `cache` comes before the filter of that name.
  const [page] = named.toSorted((a, b) => a.split('/').length - b.split('/').length);
  if (page !== undefined) {
    out(readFileSync(path.join(root, `${page}.md`), 'utf8'));
    return 0;
  }
  const near = nearest(
    asked,
    pages.map((each) => path.basename(each)),
  );
  throw new SettingsError(
    `there is no page ${asked}; ${near === null ? '`easegress docs` lists them' : `did you mean ${near}?`}`,
  );
}

/** So that `RateLimiter` finds `rate-limiter`. */
function simplified(name: string): string {
  return name.toLowerCase().replaceAll('-', '');
}
