// What the build records of the committed WebAssembly modules have in common.

import { readdirSync, readFileSync } from 'node:fs';
import path from 'node:path';
import { sha256 } from '#proxy/common/primitives/crypto/digest.ts';

interface Library {
  readonly name: string;
  readonly version: string;
  readonly license: string | null;
  readonly folder: string;
}

export function digestsOf(
  folder: string,
  sources: readonly string[],
  module: string,
): { sources: string; module: string } {
  const texts = sources.map((file) => [file, readFileSync(path.join(folder, file), 'utf8')]);
  return {
    sources: sha256(JSON.stringify(texts)).toString('hex'),
    module: sha256(readFileSync(path.join(folder, module))).toString('hex'),
  };
}

/** The texts of the license and notice files in a folder, by file name. */
export function licenseTexts(folder: string): Map<string, string> {
  const files = readdirSync(folder).filter((file) => /^(licen[cs]e|notice|copying)/i.test(file));
  return new Map(files.toSorted().map((file) => [file, readFileSync(path.join(folder, file), 'utf8').trim()]));
}

/** Many libraries carry the same text, which is written once. */
export function licensesOf(libraries: readonly Library[], language: string): string {
  const seen = new Map<string, string>();
  const sections = libraries.map(({ name, version, license, folder }) => {
    const texts = [...licenseTexts(folder)].map(([file, text]) => {
      const first = seen.get(text);
      if (first === undefined) seen.set(text, `${file} of ${name}`);
      return first === undefined ? text : `${file}: the same as ${first}.`;
    });
    return `${[`== ${name} ${version} (${language}), ${license}`, ...texts].join('\n\n')}\n`;
  });
  return sections.join('\n');
}
