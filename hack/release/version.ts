// `node hack/release/version.ts VERSION` sets the version of the package, the chart and the image.

import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';

const root = path.join(import.meta.dirname, '../..');
const number = String.raw`\d+\.\d+\.\d+(?:-[\w.]+)?`;

/** By file, the text before each occurrence of the version. */
const places: Readonly<Record<string, string>> = {
  'package.json': '"name": "easegress",\\s+"version": "',
  'package-lock.json': '"name": "easegress",\\s+"version": "',
  'charts/easegress/Chart.yaml': '^(?:version|appVersion): ',
  'charts/easegress/README.md': 'edge/easegress, tag: ',
  'config/default/easegress.yaml': `easegress[:-]|app.kubernetes.io/version: ["']?`,
  'hack/image/Dockerfile': 'easegress:',
  'README.md': 'easegress:',
  'docs/start/install.md': 'easegress:',
};

/** The files whose text changes, with their new text. */
export function withVersion(version: string): Map<string, string> {
  if (!new RegExp(`^${number}$`).test(version)) throw new Error(`"${version}" is no version; write one such as 1.2.3`);
  const changed = new Map<string, string>();
  for (const [file, before] of Object.entries(places)) {
    const text = readFileSync(path.join(root, file), 'utf8');
    const next = text.replaceAll(new RegExp(`(?<=${before})${number}`, 'gm'), version);
    if (next !== text) changed.set(file, next);
  }
  return changed;
}

if (import.meta.main) {
  for (const [file, text] of withVersion(process.argv[2] ?? '')) writeFileSync(path.join(root, file), text);
}
