// Upgrades Swagger 2 to OpenAPI 3. The library loses or invents some details, which would make the gateway refuse valid
// requests or skip a check, so the document is adjusted before and after it.

import { upgradeFromTwoToThree } from '@scalar/openapi-upgrader/2.0-to-3.0';
import { valueAt } from '#operator/features/openapi/compile/document.ts';
import { delimitedStyles } from '#operator/features/openapi/compile/read-api.ts';
import { mediaTypeOf } from '#proxy/common/primitives/media-type.ts';
import {
  isMapping,
  listOf,
  type Mapping,
  mappingOf,
  mappingsIn,
  memberOf,
  textOf,
} from '#proxy/common/primitives/mapping.ts';

const formTypes = ['application/x-www-form-urlencoded', 'multipart/form-data'];

export function upgradeSwagger(document: Mapping): unknown {
  const root = mappingOf(
    JSON.parse(JSON.stringify(document), (_, value: unknown) => (isMapping(value) ? adjusted(value) : value)),
  );
  const forms = Object.entries(mappingOf(root['paths'])).flatMap(([path, item]) =>
    Object.entries(mappingOf(item)).flatMap(([method, operation]) => {
      if (!isMapping(operation) || method.startsWith('x-')) return [];
      const declared = listOf(operation['consumes'] ?? root['consumes']).map((type) => mediaTypeOf(String(type)));
      const parameters = [item, operation]
        .flatMap((holder) => mappingsIn(memberOf(holder, 'parameters')))
        .map((one) => resolved(root, one));
      const body = resolved(root, mappingOf(parameters.findLast((one) => one['in'] === 'body')?.['schema']));
      const isFile = body['format'] === 'binary' || body['type'] === 'file';
      // Without declared types, the library assumes JSON, but a file may have any type.
      if (declared.length === 0 && isFile) Object.assign(operation, { consumes: ['*/*'] });
      return parameters.some((one) => one['in'] === 'formData') ? [{ path, method, declared }] : [];
    }),
  );
  const upgraded: unknown = upgradeFromTwoToThree({ ...root, swagger: '2.0' });
  for (const { path, method, declared } of forms) {
    const operation = mappingOf(['paths', path, method].reduce(memberOf, upgraded));
    const body = resolved(upgraded, mappingOf(operation['requestBody']));
    Object.assign(operation, { requestBody: withTypes(body, declared) });
  }
  return upgraded;
}

function resolved(root: unknown, value: Mapping): Mapping {
  return '$ref' in value ? mappingOf(valueAt(root, textOf(value['$ref']).slice(1))) : value;
}

/** Rewrites the members of one mapping that the library would lose. */
function adjusted(value: Mapping): Mapping {
  const style = value['in'] === 'formData' ? undefined : memberOf(delimitedStyles, textOf(value['collectionFormat']));
  // Some generators have their own name for `x-nullable`.
  const { 'x-isnullable': nullable, ...rest } = value;
  return {
    ...(typeof nullable === 'boolean' ? { 'x-nullable': nullable, ...rest } : value),
    ...(style !== undefined && 'in' in value && { style, explode: false }),
  };
}

/** A body of `formData` has the declared types. If none of them is a form, both kinds of forms are accepted too. */
function withTypes(body: Mapping, declared: readonly string[]): Mapping {
  const [form] = Object.values(mappingOf(body['content']));
  const schema = memberOf(form, 'schema');
  // A name such as `user[name]` stands for a nested member, so the schema of the form does not describe JSON.
  const isFlat = Object.keys(mappingOf(memberOf(schema, 'properties'))).every((name) => !name.includes('['));
  const types = declared.some((type) => formTypes.includes(type)) ? declared : [...declared, ...formTypes];
  const contentOf = (type: string): unknown => (formTypes.includes(type) ? form : isFlat ? { schema } : {});
  return { ...body, content: Object.fromEntries(types.map((type) => [type, contentOf(type)])) };
}
