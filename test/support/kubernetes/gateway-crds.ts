import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { clusterPrograms } from './api-server.ts';

/** The CRDs of the Gateway API's standard channel. The first call downloads their Go module. */
export function gatewayCrdFolder(): string {
  const cwd = join(import.meta.dirname, '../../../hack/cluster/tools/gateway-api');
  const module = execFileSync('go', ['mod', 'download', '-json', 'sigs.k8s.io/gateway-api'], { cwd, encoding: 'utf8' });
  return join((JSON.parse(module) as { Dir: string }).Dir, 'config/crd/standard');
}

export async function installGatewayCrds(kubeconfig: string): Promise<void> {
  const kubectl = join(await clusterPrograms('kubectl'), 'kubectl');
  execFileSync(kubectl, ['--kubeconfig', kubeconfig, 'apply', '--server-side', '-f', gatewayCrdFolder()]);
  execFileSync(kubectl, ['--kubeconfig', kubeconfig, 'wait', '--for=condition=Established', 'crd', '--all']);
}
