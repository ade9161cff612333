// `easegress apply` and `easegress delete`: change the objects of a gateway that runs from a folder. They print what egctl
// prints for each object, and go on after one that is refused.

import { readFile, stat } from 'node:fs/promises';
import path from 'node:path';
import { z } from 'zod';
import type { RawObject } from '#operator/resources/object.ts';
import { readDocument } from '#operator/sources/documents.ts';
import { listFolder } from '#operator/sources/manifest-folder.ts';
import { decodeText } from '#operator/sources/text.ts';
import { documentTexts, readYaml, writeYaml } from '#operator/sources/yaml.ts';
import { SettingsError } from '#proxy/process/flags.ts';
import { lines } from '../print.ts';
import type { Terminal } from '../terminal.ts';
import { callApi, findingLine, objectRow, readObjectArguments, Refusal, selection } from './client.ts';

interface Document {
  readonly object: RawObject;
  readonly text: string;
}

interface Input {
  readonly documents: Document[];
  /** Null for `delete`, which does not take custom data. */
  readonly data: DataDocument[] | null;
  readonly errors: string[];
  readonly warnings: string[];
}

const dataDocument = z.looseObject({ kind: z.enum(['CustomDataKind', 'CustomData']), name: z.string() });

type DataDocument = z.infer<typeof dataDocument>;

const listed = z.union([
  z.array(z.unknown()),
  z.object({ items: z.array(z.unknown()) }).transform(({ items }) => items),
]);

export async function applyCommand(argv: readonly string[], terminal: Terminal): Promise<number> {
  const { server, namespace, files, words } = readObjectArguments(argv, terminal);
  if (files.length === 0 || words.length > 0)
    throw new SettingsError('name the manifests with -f, or -f - for standard input');
  const data: DataDocument[] = [];
  const documents = await readDocuments(files, terminal, data);
  if (documents === null) return 1;
  let code = 0;
  for (const one of data) {
    if (!(await report(applyData(server, one), { kind: one.kind, name: one.name, action: 'apply' }, terminal)))
      code = 1;
  }
  const applied: RawObject[] = [];
  for (const { object, text: body } of documents) {
    const query = { kind: object.kind, namespace };
    const create = (error: unknown): Promise<string> => {
      if (!(error instanceof Refusal) || error.status !== 404) throw error;
      return callApi(server, ['objects'], { method: 'POST', query, body }).then(() => 'create');
    };
    const work = callApi(server, ['objects', object.name], { method: 'PUT', query, body }).then(() => 'update', create);
    if (await report(work, { ...object, action: 'apply' }, terminal)) applied.push(object);
  }
  // References are only complete after the last object.
  for (const { kind, name, ...object } of applied) {
    const query = { kind, namespace: namespace || object.namespace };
    const { findings } = objectRow.parse(await callApi(server, ['conditions', name], { query }));
    const shown = findings.filter(({ severity }) => severity !== 'info');
    terminal.err(lines(shown.map((finding) => `${kind} ${name}: ${findingLine(finding)}`)));
  }
  return applied.length === documents.length ? code : 1;
}

async function applyData(server: string, document: DataDocument): Promise<string> {
  const body = JSON.stringify(document);
  if (document.kind === 'CustomData') {
    await callApi(server, ['customdata', document.name, 'items'], { method: 'POST', body });
    return 'apply';
  }
  try {
    await callApi(server, ['customdatakinds'], { method: 'PUT', body });
    return 'update';
  } catch (error) {
    if (!(error instanceof Refusal) || error.status !== 404) throw error;
    await callApi(server, ['customdatakinds'], { method: 'POST', body });
    return 'create';
  }
}

export async function deleteCommand(argv: readonly string[], terminal: Terminal): Promise<number> {
  const asked = readObjectArguments(argv, terminal);
  const { server, namespace, files, all } = asked;
  const [kind, ...names] = asked.words;
  if (files.length > 0 ? kind !== undefined || all : kind === undefined || all === names.length > 0) {
    throw new SettingsError('use `delete KIND NAME…`, `delete KIND --all` or `delete -f FILE`');
  }
  let objects: { kind: string; namespace: string; name: string }[];
  if (kind === undefined) {
    const documents = await readDocuments(files, terminal);
    if (documents === null) return 1;
    objects = documents.map(({ object }) => ({ ...object, namespace: namespace || object.namespace }));
  } else {
    const query = selection(asked, kind);
    const rows = all
      ? await callApi(server, ['conditions'], { query })
      : await Promise.all(names.map((name) => callApi(server, ['conditions', name], { query })));
    objects = z.array(objectRow).parse(rows);
  }
  let code = 0;
  for (const object of objects) {
    const query = { kind: object.kind, namespace: object.namespace };
    const work = callApi(server, ['objects', object.name], { method: 'DELETE', query }).then(() => 'delete');
    if (!(await report(work, { ...object, action: 'delete' }, terminal))) code = 1;
  }
  return code;
}

/** Prints the outcome of `work`, which resolves with what it has done. Returns whether it succeeded. */
async function report(
  work: Promise<string>,
  { action, kind, name }: Record<'action' | 'kind' | 'name', string>,
  terminal: Terminal,
): Promise<boolean> {
  try {
    terminal.out(`${await work} ${kind} ${name} successfully\n`);
    return true;
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    terminal.err(lines(`${action} ${kind} ${name} failed: ${error.message}`.split('\n')));
    return false;
  }
}

/** Null if a document cannot be read, so that a typo does not leave half a change behind. */
async function readDocuments(
  places: readonly string[],
  terminal: Terminal,
  data: Input['data'] = null,
): Promise<Document[] | null> {
  const input: Input = { documents: [], data, errors: [], warnings: [] };
  for (const file of (await Promise.all(places.map(filesAt))).flat()) {
    const decoded = decodeText(await (file === '-' ? terminal.stdin() : readFile(file)));
    if ('text' in decoded) readText(decoded.text, file, input);
    else input.errors.push(`${file}: ${decoded.message}`);
  }
  const { documents, errors, warnings } = input;
  if (documents.length + (data?.length ?? 0) + errors.length === 0)
    errors.push(`${places.join(', ')}: there are no objects; correct the path after -f`);
  terminal.err(lines([...warnings.map((line) => `warning: ${line}`), ...errors.map((line) => `error: ${line}`)]));
  return errors.length === 0 ? documents : null;
}

async function filesAt(place: string): Promise<string[]> {
  if (place === '-') return [place];
  const found = await stat(place).catch(() => null);
  if (found === null) throw new Error(`${place} does not exist; correct the path after -f`);
  return found.isDirectory() ? (await listFolder(place)).files.map((file) => path.join(place, file)) : [place];
}

function readText(whole: string, file: string, input: Input): void {
  input.errors.push(...readYaml(whole).problems.map(({ line, message }) => `${file}:${line}: ${message}`));
  for (const part of documentTexts(whole)) {
    for (const { value } of readYaml(part).documents) {
      const items = listed.safeParse(value).data;
      for (const item of items ?? [value]) {
        const { data } = dataDocument.safeParse(item);
        if (data !== undefined && input.data !== null) {
          input.data.push(data);
          continue;
        }
        const { objects, findings } = readDocument(item, '');
        const [object] = objects;
        // The gateway reports the findings of objects that can be sent.
        if (object !== undefined) input.documents.push({ object, text: items === undefined ? part : writeYaml(item) });
        else
          for (const { code, message } of findings)
            input[code === 'ForeignKind' ? 'warnings' : 'errors'].push(`${file}: ${message}`);
      }
    }
  }
}
