// `easegress bundle`: prints the manifests of a folder in a form that a cluster takes. Code and other named files become
// ConfigMaps or Secrets (attach-files.ts), and all else passes through. After an error it prints none, so that a pipe to
// kubectl never applies a part.

import { realpath, stat } from 'node:fs/promises';
import path from 'node:path';
import { z } from 'zod';
import { listFolder, readManifest } from '#operator/control/sources/manifest-folder.ts';
import { createStore } from '#operator/control/store.ts';
import {
  comparedWithKubectl,
  itemsOf,
  kindOfDocument,
  readDocument,
  withUsualNamespace,
} from '#operator/resources/documents.ts';
import { kubectlReadingOf, plainValue } from '#operator/resources/yaml/kubectl-reading.ts';
import type { RawObject } from '#operator/resources/object.ts';
import { readYaml, writeYaml } from '#operator/resources/yaml/yaml.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { type Mapping, mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { readCommandLine, SettingsError } from '#proxy/common/process/flags.ts';
import { existingPath, settingField } from '../input/arguments.ts';
import { readPlaces } from '../input/read-files.ts';
import { placeFindings } from '../input/read-input.ts';
import { reportUnread } from '../print.ts';
import type { Terminal } from '../terminal.ts';
import { attachFiles } from './attach-files.ts';

export const bundleSettings = z.strictObject({
  namespace: z.string().default('').describe('namespace for objects that state none; short form: -n'),
  operatorNamespace: settingField('easegress-system', 'namespace of the operator, which holds the code of filters'),
});

export async function bundleCommand(argv: readonly string[], terminal: Terminal): Promise<number> {
  const { several, words, settings } = readCommandLine(bundleSettings, argv, terminal.env, { repeatable: ['--files'] });
  const [place = '-', ...more] = [...(several.get('--files') ?? []), ...words].map(existingPath);
  if (place === '-' || more.length > 0) throw new SettingsError('name one folder or file, as in: easegress bundle .');
  const store = createStore();
  const namespaces = settings.namespace === '' ? [] : [settings.namespace];
  store.apply(await readPlaces([place], terminal, { portable: true, namespaces }));
  const findings = placeFindings(store);
  const manifests: Mapping[] = [];
  for (const document of await documentsIn(place)) {
    const [object] = readDocument(document, '', withUsualNamespace(kinds, namespaces)).objects;
    const manifest = object?.imported === true ? asManifest(object, document) : document;
    if (manifest['apiVersion'] === undefined && object === undefined) continue;
    const metadataFields = mappingOf(manifest['metadata']);
    const namespace = textOf(metadataFields['namespace']) || settings.namespace;
    const metadata = namespace === '' ? metadataFields : { ...metadataFields, namespace };
    const attached = object === undefined ? null : attachFiles(object, store, { ...settings, namespace });
    findings.push(...(attached?.findings ?? []));
    manifests.push(...(attached?.manifests ?? []), {
      apiVersion: object && versionOf(object),
      ...manifest,
      metadata,
      ...(attached === null ? {} : { spec: attached.spec }),
    });
  }
  if (reportUnread({ places: findings }, terminal) > 0) return 1;
  // kubectl applies in order, and a namespace must exist before its objects.
  const ordered = manifests.toSorted((a, b) => Number(b['kind'] === 'Namespace') - Number(a['kind'] === 'Namespace'));
  terminal.out(ordered.map((manifest) => writeYaml(manifest)).join('---\n'));
  return 0;
}

/** Reads all documents in a file or folder, including kinds that are not ours, such as Deployments. */
async function documentsIn(place: string): Promise<Mapping[]> {
  const real = await realpath(place);
  const isFolder = (await stat(real)).isDirectory();
  const documents: Mapping[][] = [];
  for (const file of isFolder ? (await listFolder(real)).files : [path.basename(real)]) {
    const { contents } = await readManifest(isFolder ? real : path.dirname(real), file);
    if (contents !== null && 'text' in contents)
      documents.push(readYaml(contents.text).documents.flatMap(({ value }) => flattened(value)));
  }
  return documents.flat().filter(({ kind }) => kind !== 'Kustomization');
}

function flattened(value: unknown): Mapping[] {
  const document = mappingOf(value);
  const items: readonly unknown[] | null = Array.isArray(value) ? value : itemsOf(textOf(document['kind']), document);
  if (items !== null) return items.flatMap(flattened);
  // Only kubectl reads the kinds of other programs, so a Deployment's `defaultMode: 0644` must stay octal.
  if (kindOfDocument(document, kinds) === undefined && 'apiVersion' in document)
    return [mappingOf(plainValue(kubectlReadingOf(document)))];
  return [comparedWithKubectl(document, kinds).value];
}

function asManifest({ kind, name, labels, spec }: RawObject, { namespace }: Mapping): Mapping {
  return { kind, metadata: { name, ...(namespace === undefined ? {} : { namespace }), labels }, spec };
}

function versionOf({ kind }: RawObject): string {
  return [kinds.get(kind)?.group, kinds.get(kind)?.version].filter(Boolean).join('/');
}
