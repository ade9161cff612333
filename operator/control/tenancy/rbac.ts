import type { AccessRule } from '#operator/kubernetes/access.ts';
import { shardNames } from './shard.ts';

/** Only granted with `tenancy: strict`. */
export const tenancyRules: readonly AccessRule[] = [
  {
    scope: 'own',
    group: '',
    resources: ['configmaps'],
    verbs: ['list', 'watch', 'update'],
    names: shardNames,
    feature: 'tenancy',
    why: 'the holders of hosts are not recorded, and an older object can take a host from another namespace',
  },
];
