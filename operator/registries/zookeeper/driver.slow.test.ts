import { registryContract } from '#test/support/registries/contract.ts';
import { startFakeZooKeeper } from '#test/support/registries/zookeeper-fake.ts';

registryContract('the driver for ZooKeeper, with a fake', { start: startFakeZooKeeper });
