import { registryContract } from '#test/support/servers/registries/contract.ts';
import { startEtcd } from '#test/support/servers/registries/etcd-server.ts';

registryContract('the driver for etcd, with a real server', { start: startEtcd });
