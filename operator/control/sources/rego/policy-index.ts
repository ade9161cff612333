// Tracks the Rego source that filters use, whether it is in the filter itself or in a ConfigMap, Secret or file.

import type { SourcedText } from '#proxy/common/primitives/schema/sourced-text.ts';
import { fileKind, namedFileKey } from '#operator/resources/named-file.ts';
import { keyOf, type ObjectKey, type RawObject } from '#operator/resources/object.ts';
import { regoFields } from '#operator/resources/references.ts';
import { compiledRegoKey, isCompiledPolicy } from '#operator/resources/pipeline/rego.ts';
import type { ObjectEvent } from '../object-event.ts';

export interface PolicyUse {
  readonly key: ObjectKey;
  readonly base64: string;
  /** The object that uses it. */
  readonly user: ObjectKey;
}

interface Owner {
  readonly object: RawObject;
  /** Keys of the ConfigMaps, Secrets and files that it takes policies from. */
  readonly holders: readonly string[];
  readonly uses: readonly PolicyUse[];
}

const holderKinds: ReadonlySet<string> = new Set(['ConfigMap', 'Secret', fileKind]);

export class PolicyIndex {
  private readonly owners = new Map<string, Owner>();
  private readonly holders = new Map<string, RawObject>();

  /** Returns whether `uses` may have changed. */
  apply(events: readonly ObjectEvent[]): boolean {
    const changedHolders = new Set<string>();
    let changed = false;
    for (const event of events) {
      if (event.type !== 'upsert' && event.type !== 'delete') continue;
      const subject = event.type === 'upsert' ? event.object : event.key;
      if (holderKinds.has(subject.kind)) {
        const key = keyOf(subject);
        changedHolders.add(key);
        if (event.type === 'upsert') this.holders.set(key, event.object);
        else this.holders.delete(key);
      } else if (event.type === 'upsert' && regoFields(event.object).length > 0) {
        this.read(event.object);
        changed = true;
      } else if (this.owners.size > 0 && this.owners.delete(keyOf(subject))) {
        changed = true;
      }
    }
    if (changedHolders.size === 0) return changed;
    const affected = [...this.owners.values()].filter(({ holders }) => holders.some((key) => changedHolders.has(key)));
    for (const { object } of affected) this.read(object);
    return changed || affected.length > 0;
  }

  uses(): PolicyUse[] {
    return [...this.owners.values()].flatMap(({ uses }) => uses);
  }

  private read(object: RawObject): void {
    const holders: string[] = [];
    const uses: PolicyUse[] = [];
    for (const field of regoFields(object)) {
      const { holder, base64 } = this.resolve(object, field);
      if (holder !== null) holders.push(keyOf(holder));
      if (base64 !== null && !isCompiledPolicy(base64))
        uses.push({ key: compiledRegoKey(base64), base64, user: object });
    }
    this.owners.set(keyOf(object), { object, holders, uses });
  }

  private resolve(owner: RawObject, field: SourcedText): { holder: ObjectKey | null; base64: string | null } {
    if (typeof field === 'string') return { holder: null, base64: Buffer.from(field).toString('base64') };
    const { secretKeyRef, configMapKeyRef, file = '' } = field.valueFrom;
    const reference = secretKeyRef ?? configMapKeyRef;
    if (reference === undefined) {
      const holder = namedFileKey(keyOf(owner), file);
      return { holder, base64: entryOf(this.holders.get(keyOf(holder))?.spec, 'data', 'base64') };
    }
    const kind = secretKeyRef === undefined ? 'ConfigMap' : 'Secret';
    const holder = { kind, namespace: reference.namespace || owner.namespace, name: reference.name };
    const { data, stringData, binaryData } = this.holders.get(keyOf(holder))?.spec ?? {};
    const [text, encoded] = kind === 'Secret' ? [stringData, data] : [data, binaryData];
    return { holder, base64: entryOf(text, reference.key, 'utf8') ?? entryOf(encoded, reference.key, 'base64') };
  }
}

/** Returns base64. The objects have not been validated yet. */
function entryOf(map: unknown, key: string, encoding: 'utf8' | 'base64'): string | null {
  const value: unknown = typeof map === 'object' && map !== null ? Reflect.get(map, key) : null;
  return typeof value === 'string' ? Buffer.from(value, encoding).toString('base64') : null;
}
