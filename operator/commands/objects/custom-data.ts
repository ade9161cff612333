// Custom data in `get`, `describe`, `apply` and `delete`. As with egctl, entries are named by `customdata KIND [ID …]`.

import { z } from 'zod';
import { writeYaml } from '#operator/resources/yaml/yaml.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { aligned, printed } from '../print.ts';
import { callApi, type Change, type ObjectArguments } from './client.ts';

const entry = z.record(z.string(), z.unknown());

export const dataDocument = z.looseObject({ kind: z.enum(['CustomDataKind', 'CustomData']), name: z.string() });
export type DataDocument = z.infer<typeof dataDocument>;
type DataResource = DataDocument['kind'];

const dataKind = z.object({
  name: z.string(),
  idField: z.string().nullish(),
  jsonSchema: entry.nullish(),
  len: z.number(),
});
type DataKind = z.infer<typeof dataKind>;

/** The custom data resource that a word of the command line names. Null if the word names a kind of object instead. */
export function dataResourceOf(word = ''): DataResource | null {
  if (/^(?:customdatakinds?|cdk)$/i.test(word)) return 'CustomDataKind';
  return /^(?:customdatas?|cd)$/i.test(word) ? 'CustomData' : null;
}

/** The output of `get`, or of `describe`, which prints all fields. */
export async function readData(resource: DataResource, asked: ObjectArguments, isWhole: boolean): Promise<string> {
  const { values, names, table } = await (resource === 'CustomData' ? readEntries(asked) : readKinds(asked));
  const value = names.length === 1 ? values[0] : values;
  return printed(asked.output, value, () => (isWhole ? writeYaml(value) : aligned(table)));
}

export function applyData(server: string, document: DataDocument): Change {
  const { kind, name } = document;
  const send = (method: string, ...path: string[]) => callApi(server, path, { method, body: JSON.stringify(document) });
  const create = (error: unknown): Promise<string> => {
    if (!(error instanceof Refusal) || error.status !== 404) throw error;
    return send('POST', 'customdatakinds').then(() => 'create');
  };
  const run = (): Promise<string> =>
    kind === 'CustomData'
      ? send('POST', 'customdata', name, 'items').then(() => 'apply')
      : send('PUT', 'customdatakinds').then(() => 'update', create);
  return { action: 'apply', kind, name, run };
}

/** Rejects if a name is unknown, so that a typo deletes nothing. */
export async function namedDeletions(resource: DataResource, asked: ObjectArguments): Promise<Change[]> {
  const { server, words, all } = asked;
  if (resource === 'CustomDataKind') return (await readKinds(asked)).values.map(({ name }) => deleteKind(server, name));
  const [, kind, ...ids] = words;
  if (kind === undefined || all === ids.length > 0) {
    throw new SettingsError('use `delete customdata KIND ID…` or `delete customdata KIND --all`');
  }
  await readEntries(asked);
  return [deleteEntries(server, kind, () => Promise.resolve(all ? { rebuild: true } : { delete: ids }))];
}

/** Entries go first, because deleting a kind also deletes its entries. */
export function listedDeletions(server: string, documents: readonly DataDocument[]): Change[] {
  const of = (resource: DataResource): DataDocument[] => documents.filter(({ kind }) => kind === resource);
  const entries = of('CustomData').map(({ name, list }) =>
    deleteEntries(server, name, async () => {
      const kind = await kindNamed(server, name);
      return { delete: (z.array(entry).safeParse(list).data ?? []).map((one) => idOf(kind, one)) };
    }),
  );
  return [...entries, ...of('CustomDataKind').map(({ name }) => deleteKind(server, name))];
}

interface Found<Value> {
  readonly values: readonly Value[];
  readonly names: readonly string[];
  readonly table: readonly (readonly string[])[];
}

async function readKinds({ server, words: [, ...names] }: ObjectArguments): Promise<Found<DataKind>> {
  const values =
    names.length === 0
      ? z.array(dataKind).parse(await callApi(server, ['customdatakinds']))
      : await Promise.all(names.map((name) => kindNamed(server, name)));
  const rows = values.map(({ name, idField, jsonSchema, len }) => [
    name,
    idField || 'name',
    jsonSchema ? 'yes' : 'no',
    String(len),
  ]);
  return { values, names, table: [['NAME', 'ID-FIELD', 'JSON-SCHEMA', 'ENTRIES'], ...rows] };
}

async function readEntries({ server, words: [, name, ...names] }: ObjectArguments): Promise<Found<unknown>> {
  if (name === undefined) {
    throw new SettingsError('name the kind, as in `customdata KIND`; `easegress get customdatakinds` lists the kinds');
  }
  const kind = await kindNamed(server, name);
  const all = z.array(entry).parse(await callApi(server, ['customdata', name]));
  const byId = new Map(all.map((one) => [idOf(kind, one), one]));
  const unknown = names.find((id) => !byId.has(id));
  if (unknown !== undefined) {
    throw new Refusal(404, `not found: ${unknown}; \`easegress get customdata ${name}\` lists the entries`);
  }
  const ids = names.length === 0 ? [...byId.keys()] : names;
  const table = [(kind.idField || 'name').toUpperCase(), ...ids].map((cell) => [cell]);
  return { values: ids.map((id) => byId.get(id)), names, table };
}

async function kindNamed(server: string, name: string): Promise<DataKind> {
  return dataKind.parse(await callApi(server, ['customdatakinds', name]));
}

function idOf({ idField }: DataKind, fields: z.infer<typeof entry>): string {
  return String(fields[idField || 'name']);
}

function deleteKind(server: string, name: string): Change {
  const run = () => callApi(server, ['customdatakinds', name], { method: 'DELETE' }).then(() => 'delete');
  return { action: 'delete', kind: 'CustomDataKind', name, run };
}

/** Sends a batch, because `DELETE /customdata/KIND/items` would delete all entries instead of one with the id `items`. */
function deleteEntries(server: string, name: string, batch: () => Promise<object>): Change {
  const run = async (): Promise<string> => {
    await callApi(server, ['customdata', name, 'items'], { method: 'POST', body: JSON.stringify(await batch()) });
    return 'delete';
  };
  return { action: 'delete', kind: 'CustomData', name, run };
}
