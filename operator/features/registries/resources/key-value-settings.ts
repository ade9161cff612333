// The fields of a ServiceRegistry that only etcd or ZooKeeper has.

import { z } from 'zod';
import { text } from '#proxy/common/primitives/schema/fields.ts';

export const etcdSettings = z.strictObject({
  prefix: text('Prefix of the keys, which continue with `<service>/<instance>`.').default('/services/'),
});

export const zookeeperSettings = z.strictObject({
  prefix: text('Path of the node that has a child for each service.').default('/services'),
});
