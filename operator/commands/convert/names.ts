// Names for converted objects. When applied, they must not overwrite a hand-written object or each other.

import { keyOf, type ObjectKey, type RawObject } from '#operator/resources/object.ts';

/** Its value is the name of the Ingress. A second conversion of that Ingress uses the same names again. */
const convertedFrom = 'easegress.megaease.com/converted-from';

export interface Metadata {
  readonly name: string;
  readonly namespace: string;
  readonly annotations: Readonly<Record<string, string>>;
}

export class Names {
  /** By object key: the Ingress that may use the name, or '' for none. */
  private readonly holders: Map<string, string>;

  constructor(existing: readonly RawObject[]) {
    this.holders = new Map(existing.map((object) => [keyOf(object), object.annotations[convertedFrom] ?? '']));
  }

  take(kind: string, ingress: ObjectKey, suffix = ''): Metadata {
    const { namespace } = ingress;
    const wanted = ingress.name.slice(0, 200).replace(/[.-]+$/, '') + suffix;
    for (let count = 1; ; count++) {
      const name = count === 1 ? wanted : `${wanted}-${count}`;
      const key = keyOf({ kind, namespace, name });
      if ((this.holders.get(key) ?? ingress.name) !== ingress.name) continue;
      this.holders.set(key, '');
      return { name, namespace, annotations: { [convertedFrom]: ingress.name } };
    }
  }
}
