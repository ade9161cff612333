// The routes /customdatakinds and /customdata.

import { z } from 'zod';
import { redactedText } from '#proxy/common/primitives/schema/redact.ts';
import { Refusal } from '#proxy/common/process/http-server.ts';
import { dataKind, isId, type CustomData, type DataKind, type Entry } from './custom-data.ts';
import { documentIn } from './objects.ts';
import { route, type Call, type Route } from './route.ts';

const entry = z.record(z.string(), z.unknown(), 'expected a mapping of fields');
const changeRequest = z.object({
  rebuild: z.boolean().nullish(),
  delete: z.array(z.coerce.string()).nullish(),
  list: z.array(entry).nullish(),
});

export function customDataRoutes(data: CustomData): Route[] {
  return [...kindRoutes(data), ...entryRoutes(data)];
}

function kindRoutes(data: CustomData): Route[] {
  const withLength = (kind: DataKind): unknown => ({ ...kind, len: data.entries(kind).size });
  const remove = async (kinds: readonly DataKind[]): Promise<null> => {
    await data.removeKinds(kinds.map(({ name }) => name));
    return null;
  };
  const sent = (call: Call): DataKind => {
    const kind = bodyOf(call, dataKind);
    validatorOf(kind);
    return kind;
  };
  return [
    route('GET', '/customdatakinds', () => ({ value: data.kinds().map(withLength) })),
    route('GET', '/customdatakinds/{name}', ({ params }) => ({ value: withLength(kindOf(data, params['name'])) })),
    route('POST', '/customdatakinds', async (call) => {
      const kind = sent(call);
      if (data.kinds().some(({ name }) => name === kind.name)) throw exists(kind.name);
      await data.putKind(kind);
      return { created: kind.name };
    }),
    route('PUT', '/customdatakinds', async (call) => {
      const kind = sent(call);
      kindOf(data, kind.name);
      await data.putKind(kind);
      return null;
    }),
    route('DELETE', '/customdatakinds', () => remove(data.kinds())),
    route('DELETE', '/customdatakinds/{name}', ({ params }) => remove([kindOf(data, params['name'])])),
  ];
}

function entryRoutes(data: CustomData): Route[] {
  const shown = (call: Call): Map<string, Entry> => {
    const kind = kindOf(data, call.params['kind']);
    const hidden = (fields: Entry): Entry => ('password' in fields ? { ...fields, password: redactedText } : fields);
    return new Map([...data.entries(kind)].map(([id, fields]) => [id, hidden(fields)]));
  };
  const edit = async (call: Call, change: (table: Table) => void): Promise<null> => {
    const kind = kindOf(data, call.params['kind']);
    const table = new Table(kind, data.entries(kind));
    change(table);
    await data.putEntries(kind.name, table.entries);
    return null;
  };
  return [
    route('GET', '/customdata/{kind}', (call) => ({ value: [...shown(call).values()] })),
    route('GET', '/customdata/{kind}/{id}', (call) => {
      const value = shown(call).get(call.params['id'] ?? '');
      // egctl takes an empty body to mean that the entry does not exist.
      return value === undefined ? null : { value };
    }),
    route('POST', '/customdata/{kind}', async (call) => {
      let created = '';
      await edit(call, (table) => (created = table.put(bodyOf(call, entry), 'new')));
      return { created };
    }),
    route('PUT', '/customdata/{kind}', (call) => edit(call, (table) => table.put(bodyOf(call, entry), 'known'))),
    route('DELETE', '/customdata/{kind}/{id}', (call) =>
      edit(call, ({ entries }) => entries.delete(call.params['id'] ?? '')),
    ),
    route('DELETE', '/customdata/{kind}/items', (call) => edit(call, ({ entries }) => entries.clear())),
    route('POST', '/customdata/{kind}/items', (call) =>
      edit(call, (table) => {
        const request = bodyOf(call, changeRequest);
        if (request.rebuild === true) table.entries.clear();
        for (const id of request.delete ?? []) table.entries.delete(id);
        for (const fields of request.list ?? []) table.put(fields, 'any');
      }),
    ),
  ];
}

/** The entries of a kind while a request changes them. */
class Table {
  readonly entries: Map<string, Entry>;
  private readonly stored: ReadonlyMap<string, Entry>;
  private readonly kind: DataKind;
  private readonly validator: z.ZodType;

  constructor(kind: DataKind, stored: ReadonlyMap<string, Entry>) {
    this.kind = kind;
    this.stored = stored;
    this.entries = new Map(stored);
    this.validator = validatorOf(kind);
  }

  /** Returns the id of the entry. */
  put(sent: Entry, expected: 'new' | 'known' | 'any'): string {
    const idField = this.kind.idField || 'name';
    const written = sent[idField];
    if (!isId(written))
      throw new Refusal(400, `an entry has no \`${idField}\`; add it, because it identifies the entry`);
    const id = String(written);
    if (expected === 'new' && this.entries.has(id)) throw exists(id);
    if (expected === 'known' && !this.entries.has(id)) throw new Refusal(404, `not found: ${id}; create it with POST`);
    const password = sent['password'] === redactedText ? this.stored.get(id)?.['password'] : sent['password'];
    if (password === undefined && 'password' in sent) {
      throw new Refusal(400, `${id}: no stored password belongs to the placeholder; send the password itself`);
    }
    const fields = password === undefined ? sent : { ...sent, password };
    const { error } = this.validator.safeParse(fields);
    if (error !== undefined)
      throw new Refusal(400, `${id} does not fit the jsonSchema of its kind: ${issuesOf(error)}`);
    this.entries.set(id, fields);
    return id;
  }
}

function kindOf(data: CustomData, name = ''): DataKind {
  const kind = data.kinds().find((one) => one.name === name);
  if (kind === undefined) throw new Refusal(404, `not found: ${name}; create it with POST /apis/v2/customdatakinds`);
  return kind;
}

function validatorOf({ name, jsonSchema }: DataKind): z.ZodType {
  try {
    // Without `type`, the library would ignore `properties` and `required`.
    return z.fromJSONSchema({ type: 'object', ...jsonSchema });
  } catch (error) {
    throw new Refusal(400, `the jsonSchema of ${name} cannot be used: ${error instanceof Error ? error.message : ''}`);
  }
}

function bodyOf<T>({ body }: Call, schema: z.ZodType<T>): T {
  const { data, error } = schema.safeParse(documentIn(body).value);
  if (error !== undefined) throw new Refusal(400, issuesOf(error));
  return data;
}

function issuesOf({ issues }: z.ZodError): string {
  return issues.map(({ path, message }) => (path.length === 0 ? message : `${path.join('.')}: ${message}`)).join('; ');
}

function exists(name: string): Refusal {
  return new Refusal(409, `conflict name: ${name}; change it with PUT`);
}
