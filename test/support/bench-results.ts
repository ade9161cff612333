// Writes measurements to test/bench/README.md, each kind between its own markers, with a line that states where they
// were taken. The text around the markers is not generated.

import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { cpus } from 'node:os';
import path from 'node:path';

const page = path.join(import.meta.dirname, '..', 'bench', 'README.md');

/** Puts `text` between the markers `NAME:begin` and `NAME:end`. */
export function saveBenchResults(name: string, text: string): void {
  writeFileSync(page, withSection(readFileSync(page, 'utf8'), name, text));
}

export function withSection(markdown: string, name: string, text: string): string {
  const [begin, end] = [`<!-- ${name}:begin -->`, `<!-- ${name}:end -->`];
  const [from, to] = [markdown.indexOf(begin), markdown.indexOf(end)];
  if (from === -1 || to < from)
    throw new Error(`the page has no ${begin} … ${end}; put the two marks where they belong`);
  return `${markdown.slice(0, from + begin.length)}\n\n${text}\n\n${markdown.slice(to)}`;
}

/** Date, commit and machine, with a note if the tree has uncommitted changes. */
export function measuredOn(): string {
  const flags = ['describe', '--always', '--dirty= with edits'];
  const commit = execFileSync('git', flags, { cwd: import.meta.dirname, encoding: 'utf8' });
  const model = cpus()[0]?.model.trim() ?? 'an unknown kind';
  const day = new Date().toISOString().slice(0, 10);
  return `${day} at ${commit.trim()}, ${cpus().length} cores of ${model}, Node ${process.versions.node}`;
}
