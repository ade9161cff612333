// Prints results in the requested format. Control characters are removed from object text; the caller must redact
// secrets.

import type { ObjectKey } from '#operator/resources/object.ts';
import { escapeControlsInLines, visible } from '#proxy/common/primitives/text/control-characters.ts';
import { writeYaml } from '#operator/resources/yaml/yaml.ts';
import type { PlacedFinding } from './input/placed-finding.ts';
import type { Terminal } from './terminal.ts';
import { skipNotes, type Skipped } from './input/repository/skipped.ts';

export type Form = 'text' | 'json' | 'yaml';

export function printed(form: Form, value: unknown, text: () => string): string {
  if (form === 'json') return `${escapeControlsInLines(JSON.stringify(value, null, 2))}\n`;
  if (form === 'yaml') return writeYaml(value);
  return text();
}

/** One line per finding: location, object, field, message and code. */
export function findingLines(findings: readonly PlacedFinding[]): string[] {
  return findings.map(({ severity, code, object, path, message, location }) => {
    const { kind, namespace, name } = object;
    // A file is identified by its location alone.
    const whose = kind === 'File' ? '' : `${kind} ${namespace === '' ? '' : `${namespace}/`}${name}: `;
    const where = location === '' ? '' : `${location}: `;
    return `${severity}: ${where}${whose}${path === '' ? '' : `${path}: `}${message} [${code}]`;
  });
}

/** `web.yaml:12: HTTPServer default/web`. */
export function placeOf({ kind, namespace, name }: ObjectKey, location: string): string {
  return `${location === '' ? '' : `${location}: `}${kind} ${namespace}/${name}`;
}

/** Reports the files and documents that the result omits to standard error. Returns how many are unreadable. */
export function reportUnread(
  { places, skipped = [] }: { readonly places: readonly PlacedFinding[]; readonly skipped?: readonly Skipped[] },
  { err }: Pick<Terminal, 'err'>,
): number {
  const unread = places.filter(({ severity }) => severity === 'error');
  const repeated = places.filter(({ code }) => code === 'RepeatedKey');
  err(lines([...findingLines([...unread, ...repeated]), ...asNotes(skipNotes(skipped))]));
  return unread.length;
}

export function asNotes(texts: readonly string[]): string[] {
  return texts.map((text) => `note: ${text}`);
}

export function lines(all: readonly string[]): string {
  return all.map((line) => `${visible(line)}\n`).join('');
}

/** Aligns columns, each as wide as its widest cell. */
export function aligned(rows: readonly (readonly string[])[]): string {
  const widths = (rows[0] ?? []).map((_, column) =>
    rows.reduce((maxWidth, row) => Math.max(maxWidth, row[column]?.length ?? 0), 0),
  );
  const line = (row: readonly string[]): string =>
    row
      .map((cell, column) => cell.padEnd(widths[column] ?? 0))
      .join('  ')
      .trimEnd();
  return lines(rows.map(line));
}
