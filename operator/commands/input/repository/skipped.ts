// What a command left out of a repository, and the summary that says how to include it.

import type { RawObject } from '#operator/resources/object.ts';
import { counted, someOf } from '#proxy/common/primitives/text/wording.ts';

/** In the order of the summary: singular, plural, advice. */
const reasons = {
  chart: ['Helm chart', 'Helm charts', 'pipe `helm template` into `-f -`'],
  release: [
    'release of Helm or Argo CD',
    'releases of Helm or Argo CD',
    'for their routes, read the cluster, or pipe `helm template` into `-f -`',
  ],
  kustomization: ['kustomization', 'kustomizations', 'render one with `-k FOLDER`'],
  patch: ['patch', 'patches', 'render the overlay with `-k FOLDER`'],
  variant: [
    'further variant of an object',
    'further variants of objects',
    'name the folder of one environment, or render it with `-k`',
  ],
  template: [
    'file with templates or variables',
    'files with templates or variables',
    'pipe the rendered text into `-f -`',
  ],
  encrypted: ['encrypted file', 'encrypted files', 'pipe the decrypted text into `-f -`'],
  data: [
    'file with values or other data',
    'files with values or other data',
    'a manifest needs `apiVersion` and `kind`',
  ],
  foreign: ['object of another program', 'objects of other programs', 'the gateway does not read these kinds'],
} as const;

export type SkipReason = keyof typeof reasons;

/** One document, or a whole file that is not text. */
export interface Skipped {
  readonly reason: SkipReason;
  /** The path as the user would type it. */
  readonly file: string;
  /** The path relative to the command's argument, so that it is the same on both sides of a diff. */
  readonly relative: string;
  /** What the summary calls it: its file, its chart or its kind. */
  readonly title: string;
  /** Without comments and layout if it could be parsed. May hold secrets. */
  readonly content: string;
  /** The parsed object, if it was skipped because another folder defines it too. */
  readonly object?: RawObject;
}

/** For `-o json`. */
export function skippedFiles(skipped: readonly Skipped[]): Partial<Record<SkipReason, string[]>> {
  const groups = Map.groupBy(skipped, ({ reason }) => reason);
  return Object.fromEntries(
    Array.from(groups, ([reason, some]) => [reason, [...new Set(some.map(({ file }) => file))]]),
  );
}

/** One sentence for each reason. */
export function skipNotes(skipped: readonly Skipped[]): string[] {
  return Object.entries(reasons).flatMap(([reason, [one, many, advice]]) => {
    const some = skipped.filter((each) => each.reason === reason);
    const titles = [...new Set(some.map(({ title }) => title))];
    const count = ['foreign', 'release', 'variant'].includes(reason) ? some.length : titles.length;
    return count === 0 ? [] : [`skipped ${counted(count, one, many)} (${someOf(titles, 3).join(', ')}); ${advice}`];
  });
}

export function skipNote({ reason, relative, file }: Skipped): string {
  return `${relative || file} (${reasons[reason][0]})`;
}
