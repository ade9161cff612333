// Vitest runs this file before each test file of a cluster. It fails the file if a Pod of the gateway has logged the
// stack of an exception meanwhile. Other errors pass, because these tests disrupt the cluster on purpose. The logs of
// Pods that the file has deleted are gone by then.

import { afterAll, expect } from 'vitest';
import { command } from './cluster.ts';

const began = new Date().toISOString();

afterAll(async () => {
  const kubectl = (line: string): Promise<string> => command('kubectl', line.split(' ')).catch(() => '');
  const names = '{range.items[*]}{.metadata.namespace}/{.metadata.name},{end}';
  const pods = await kubectl(`get pods --all-namespaces -l app.kubernetes.io/name=easegress -o jsonpath=${names}`);
  const logs = pods.match(/[^,\s]+/g)?.flatMap((pod) => {
    const logsOfPod = `logs --namespace ${pod.replace('/', ' ')} --since-time=${began}`;
    // The second command fails unless the container has restarted.
    return [kubectl(logsOfPod), kubectl(`${logsOfPod} --previous`)];
  });
  const lines = (await Promise.all(logs ?? [])).flatMap((log) => log.split('\n'));
  expect(lines.filter((line) => line.includes('"stack":['))).toEqual([]);
});
