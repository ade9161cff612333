// `easegress schema`: a JSON Schema (draft 7) for manifests, from the zod schemas. Editors use it to complete and check
// fields. It knows no rules between fields or objects; `easegress validate` checks those.

import { z } from 'zod';
import { ownGroup } from '#operator/resources/index.ts';
import { apiVersionOf } from '#operator/resources/kind.ts';
import { filterEntrySchema } from '#operator/resources/pipeline/pipeline.ts';
import { filterSchema } from '#operator/resources/pipeline/filter.ts';
import { kinds } from '#operator/startup/extensions.ts';
import { type Mapping, mappingOf, memberOf, setMember } from '#proxy/common/primitives/mapping.ts';
import { SettingsError } from '#proxy/common/process/flags.ts';
import { filterSchemas } from '#proxy/filters/schemas.ts';
import type { Terminal } from './terminal.ts';
import { pemFields, pemMaps } from '#operator/resources/http-server/pem-files.ts';

export function schemaCommand(argv: readonly string[], { out }: Pick<Terminal, 'out'>): number {
  if (argv.length > 0) throw new SettingsError(`unexpected argument ${argv[0]}`);
  out(manifestSchemaText());
  return 0;
}

export function manifestSchemaText(): string {
  const served = kinds.all.filter(({ foreign }) => !foreign);
  const own = served.filter(({ group }) => group === ownGroup);
  const filters = [...filterSchemas.values()];
  const definitions = {
    filter: {
      properties: { kind: { enum: filters.map(({ kind }) => kind) } },
      allOf: filters.map(({ kind, description, spec }) => {
        const fields = jsonSchemaOf(spec);
        const properties = { name: {}, kind: { description }, ...mappingOf(fields['properties']) };
        return when({ kind }, { ...fields, properties });
      }),
    },
    ...Object.fromEntries(own.map((kind) => [kind.kind, jsonSchemaOf(kind.schema)])),
  };
  allowPemFiles(mappingOf(memberOf(definitions, 'HTTPServer')));
  const schema = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'Manifests of Easegress',
    properties: {
      // Other values are allowed, because a file may also hold Services, Secrets and the like.
      apiVersion: { type: 'string', examples: [...new Set(served.map(apiVersionOf))] },
      kind: { type: 'string', examples: [...new Set(served.map(({ kind, apiKind = kind }) => apiKind))] },
      metadata: { type: 'object', properties: { name: { type: 'string' }, namespace: { type: 'string' } } },
    },
    allOf: served
      .filter(({ body }) => body === 'spec')
      .map((kind) => {
        const spec = kind.group === ownGroup ? { $ref: `#/definitions/${kind.kind}` } : jsonSchemaOf(kind.schema, true);
        return when({ apiVersion: apiVersionOf(kind), kind: kind.apiKind ?? kind.kind }, { properties: { spec } });
      }),
    definitions,
  };
  return `${JSON.stringify(schema, null, 1)}\n`;
}

function allowPemFiles(server: Mapping): void {
  const file = jsonSchemaOf(z.strictObject({ valueFrom: z.strictObject({ file: z.string() }) }));
  const paths = [
    ...pemFields.map((path) => path.flatMap((name) => ['properties', name])),
    ...pemMaps.map((name) => ['properties', name, 'additionalProperties']),
  ];
  for (const path of paths) setMember(server, path, { anyOf: [path.reduce<unknown>(memberOf, server), file] });
}

function when(fields: Readonly<Record<string, string>>, then: Mapping): Mapping {
  const properties = Object.fromEntries(Object.entries(fields).map(([name, value]) => [name, { const: value }]));
  // oxlint-disable-next-line unicorn/no-thenable -- a keyword of JSON Schema, and no function
  return { if: { required: Object.keys(fields), properties }, then };
}

/** `isOpen` allows unknown fields. It is for other projects' kinds, whose schemas only list the fields that we read. */
function jsonSchemaOf(schema: z.ZodType, isOpen = false): Mapping {
  const { $schema: _, ...json } = z.toJSONSchema(schema, {
    target: 'draft-7',
    io: 'input',
    unrepresentable: 'any',
    override({ zodSchema, jsonSchema }) {
      if (isOpen && jsonSchema.additionalProperties === false) delete jsonSchema.additionalProperties;
      const isFilter = [filterEntrySchema, filterSchema].some((each: unknown) => each === zodSchema);
      if (isFilter) jsonSchema.allOf = [{ $ref: '#/definitions/filter' }];
      // Our schema metadata uses `format` with a different meaning than JSON Schema does.
      delete jsonSchema.format;
    },
  });
  return json;
}
