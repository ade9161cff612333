// `hack/cluster/cluster.sh`: starts a node that has our images and assigns addresses to Services. It then runs a
// command with KUBECONFIG set and the cluster's programs in PATH, and stops the node when the command exits.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { tmpdir } from 'node:os';
import { mkdtemp } from 'node:fs/promises';
import { join } from 'node:path';
import { importImages, makeOwnImages } from './images.ts';
import { startBalancer } from './load-balancer.ts';
import { startNode } from './node.ts';

const began = performance.now();
const images = makeOwnImages(await mkdtemp(join(tmpdir(), 'easegress-images-')));
await using node = await startNode();
await importImages(await images);
await using _balancer = await startBalancer(node.kubeconfig);
console.error(`the node is Ready after ${((performance.now() - began) / 1000).toFixed(1)} s; logs are in ${node.dir}`);
const [command = 'bash', ...flags] = process.argv.slice(2);
const env = { ...process.env, KUBECONFIG: node.kubeconfig, PATH: `${node.bin}:${process.env['PATH'] ?? ''}` };
const child = spawn(command, flags, { stdio: 'inherit', env });
const [code] = await once(child, 'exit');
process.exitCode = typeof code === 'number' ? code : 1;
