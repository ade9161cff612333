import type { RawObject } from '#operator/resources/object.ts';
import { mappingOf, textOf } from '#proxy/common/primitives/mapping.ts';
import { escapeComponent } from '#proxy/filters/schemas.ts';

/** Returns a function that hides the values of Secrets and the credentials of `Authorization`. */
export function createRedactor(objects: readonly RawObject[]): (text: string) => string {
  const valuesOf = (data: unknown): string[] => Object.values(mappingOf(data)).map(textOf);
  const secrets = objects
    .filter(({ kind }) => kind === 'Secret')
    .flatMap(({ spec }) => [
      ...valuesOf(spec['stringData']),
      ...valuesOf(spec['data']).map((value) => Buffer.from(value, 'base64').toString()),
    ])
    .flatMap((value) => [value.trim(), escapeComponent(value.trim()), JSON.stringify(value.trim()).slice(1, -1)])
    .filter(({ length }) => length > 3)
    .toSorted((a, b) => b.length - a.length);
  return (text) =>
    secrets
      .reduce((rest, secret) => rest.replaceAll(secret, '***'), text)
      .replaceAll(/(authorization(?:: |":")(?:\w+ )?)[^"]+/gi, '$1***');
}
