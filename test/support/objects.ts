// Objects for operator tests, as a source would deliver them. They are written by hand, or parsed from YAML in the
// custom resource form or in Easegress's own form.

import { loadAll } from 'js-yaml';
import type { RawObject } from '#operator/resources/object.ts';
import { kinds } from '#operator/startup/extensions.ts';

type Fields = Readonly<Record<string, unknown>>;

/** An object in the namespace `default`. */
export function rawObject(kind: string, name: string, spec: Fields, change: Partial<RawObject> = {}): RawObject {
  return {
    kind,
    namespace: 'default',
    name,
    createdAt: '',
    generation: 1,
    labels: {},
    annotations: {},
    spec,
    location: '',
    imported: false,
    ...change,
  };
}

/**
 * Parses all documents of a file. A document with `metadata` is a custom resource; any other is in Easegress's own
 * form.
 */
export function objectsFromYaml(text: string): RawObject[] {
  return (loadAll(text) as Fields[]).map((document) => {
    const { apiVersion: _, kind, name, metadata, spec, ...rest } = document;
    if (metadata === undefined) return rawObject(String(kind), String(name), rest, { imported: true });
    const {
      name: own,
      creationTimestamp,
      ...meta
    } = metadata as Partial<RawObject> & {
      readonly name: string;
      readonly creationTimestamp?: string;
    };
    const cluster = kinds.get(String(kind))?.scope === 'Cluster';
    return rawObject(String(kind), own, (spec as Fields | undefined) ?? rest, {
      createdAt: creationTimestamp ?? '',
      ...(cluster ? { namespace: '' } : {}),
      ...meta,
    });
  });
}
