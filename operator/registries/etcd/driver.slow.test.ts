import { registryContract } from '#test/support/registries/contract.ts';
import { startEtcd } from '#test/support/registries/etcd-server.ts';

registryContract('the driver for etcd, with a real server', { start: startEtcd });
