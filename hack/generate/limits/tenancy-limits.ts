// The row of docs/reference/limits.md about the record of host holders.

import { shardCount } from '#operator/compile/tenancy/record.ts';
import { shardBytes } from '#operator/control/tenancy/shard.ts';

export const tenancyRows = [
  [
    `each of the ${shardCount} shards of the [record of host holders](../operations/tenancy.md#size): all entries; those of one namespace`,
    `${shardBytes.all / 1000} kB; ${shardBytes.ofNamespace / 1000} kB`,
    'none',
    '`HostNotGranted` for further hosts; `easegress_operator_host_record_bytes`',
  ],
] as const;
