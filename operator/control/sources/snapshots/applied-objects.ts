// The objects in the store that refer to Secrets or ConfigMaps. Former content only fits the objects that it was served
// with, because one release may change a key and the server that gets it. So it is unread for a new or edited object.

import { ManyMap } from '#proxy/common/primitives/collections.ts';
import { sameValue } from '#proxy/common/primitives/same-value.ts';
import type { Kinds } from '#operator/resources/kind.ts';
import { parseKey, type RawObject } from '#operator/resources/object.ts';

interface Referrer {
  readonly object: RawObject;
  readonly references: readonly string[];
  /** The references whose former content this version must not use. */
  readonly unreadInputs: readonly string[];
}

export class AppliedObjects {
  private readonly kinds: Kinds;
  private readonly isOutdated: (key: string) => boolean;
  private readonly referrers = new Map<string, Referrer>();
  /** The keys of all Ingresses and other routes, also of those without references. */
  private readonly routes = new Set<string>();
  /** The keys of the referrers, by the key of the Secret or ConfigMap. */
  readonly users = new ManyMap();

  constructor(kinds: Kinds, isOutdated: (key: string) => boolean) {
    this.kinds = kinds;
    this.isOutdated = isOutdated;
  }

  referencesOf(key: string): readonly string[] {
    return this.referrers.get(key)?.references ?? [];
  }

  isNewRoute(key: string): boolean {
    return this.kinds.get(parseKey(key).kind)?.explain?.sharesHosts === true && !this.routes.has(key);
  }

  /** Records a version, or a deletion for null. Call stored() once the contents of its references are decided. */
  set(key: string, object: RawObject | null, references: readonly string[]): void {
    if (object === null) this.routes.delete(key);
    else if (this.isNewRoute(key)) this.routes.add(key);
    const before = this.referrers.get(key);
    for (const reference of before?.references ?? []) this.users.remove(reference, key);
    for (const reference of references) this.users.add(reference, key);
    if (object === null || references.length === 0) return void this.referrers.delete(key);
    const unreadInputs = before === undefined || this.isEdit(before.object, object) ? references : before.unreadInputs;
    this.referrers.set(key, { object, references, unreadInputs });
  }

  /** The object as the store gets it. Undefined if it has no references. */
  stored(key: string): RawObject | undefined {
    const referrer = this.referrers.get(key);
    if (referrer === undefined) return undefined;
    const unreadInputs = referrer.unreadInputs.filter(this.isOutdated);
    this.referrers.set(key, { ...referrer, unreadInputs });
    return unreadInputs.length === 0 ? referrer.object : { ...referrer.object, unreadInputs };
  }

  /** The objects that have waited for this Secret or ConfigMap, if it is not outdated any more. */
  freedBy(key: string): RawObject[] {
    if (this.isOutdated(key)) return [];
    return this.users
      .of(key)
      .filter((user) => this.referrers.get(user)?.unreadInputs.includes(key))
      .flatMap((user) => this.stored(user) ?? []);
  }

  /** Labels, the status and annotations that compile ignores make no edit. */
  private isEdit(before: RawObject, after: RawObject): boolean {
    const used = this.kinds.get(after.kind)?.usedAnnotations;
    const contentOf = ({ spec, createdAt, annotations }: RawObject) => [spec, createdAt, used?.(annotations)];
    return !sameValue(contentOf(before), contentOf(after));
  }
}
