// Accepts purges on the debug port of an operator that reads a folder. That port listens only on loopback and refuses
// browsers.

import { nearest } from '#proxy/common/primitives/text/nearest.ts';
import type { Admin } from '#proxy/common/process/admin.ts';
import type { Store } from '#operator/control/store.ts';
import { parseJson, purgeSchema } from './messages.ts';
import type { Purges } from './purges.ts';

export function acceptLocalPurges(
  admin: Admin,
  { store, purges }: { readonly store: Store; readonly purges: Purges },
): void {
  admin.action('purge', ({ kind = '', namespace = '', name = '', purge: text }) => {
    const purge = parseJson(purgeSchema, text);
    if (purge === undefined) return { error: 'the purge is invalid; use the `easegress purge` of this version' };
    const object = store.get(`${kind}/${namespace}/${name}`);
    if (object !== undefined) return purges.run(object, purge);
    const near = nearest(
      name,
      store
        .list(kind)
        .filter((each) => each.namespace === namespace)
        .map((each) => each.name),
    );
    return {
      error: `there is no ${kind} ${namespace}/${name}; ${near === null ? 'check the name and --namespace' : `did you mean ${near}?`}`,
    };
  });
}
