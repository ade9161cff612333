import { expect, it } from 'vitest';
import { shardNames } from '#operator/control/tenancy/shard.ts';
import { renderText } from '#test/support/kubernetes/chart.ts';

it.each([{}, { watchNamespaces: ['a'] }])(
  'grants access to the record of host holders only with strict tenancy: %j',
  async (values) => {
    const [trusted, strict] = await Promise.all([renderText(values), renderText({ ...values, tenancy: 'strict' })]);
    expect(trusted).not.toContain('-hosts-');
    const [, names = ''] = /resourceNames: (.*-hosts-.*)\n *verbs: \[list, watch, update\]/.exec(strict) ?? [];
    expect(names.match(/hosts-\d+/g)).toEqual(shardNames);
  },
);
