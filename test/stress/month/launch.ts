// Installs and builds what an ordinary month needs, and then runs month.ts in a network namespace, which has addresses for
// Pods but no way out.

import { execFileSync, spawnSync } from 'node:child_process';
import path from 'node:path';
import { prometheusProgram } from '#test/interop/observability/prometheus-server.ts';
import { setup as buildBundle } from '#test/support/command.ts';
import { gatewayCrdFolder } from '#test/support/kubernetes/gateway-crds.ts';
import { valkeyIsMissing } from '#test/support/servers/valkey-server.ts';

export interface MonthSettings {
  /** The folder for logs and measurements. */
  readonly dir: string;
  readonly minutes: number;
  readonly threads: number;
  /** Writes heap snapshots even if memory has not grown. */
  readonly snapshots: boolean;
}

/** The tokens of the gateway's Pods last for an hour, and no kubelet renews them. */
const maxMinutes = 50;
const scripts = path.join(import.meta.dirname, '../../../hack/cluster');

/** Returns the exit code. */
export function launchMonth(settings: MonthSettings): 0 | 1 {
  const { minutes, dir } = settings;
  if (!Number.isInteger(minutes) || minutes < 1 || minutes > maxMinutes)
    throw new Error(`--minutes must be a whole number from 1 to ${maxMinutes}, not ${minutes}`);
  execFileSync(path.join(scripts, 'build.sh'), { stdio: ['ignore', 'ignore', 'inherit'] });
  prometheusProgram('prometheus');
  gatewayCrdFolder();
  const noValkey = valkeyIsMissing();
  if (noValkey !== '') throw new Error(`the month needs Valkey${noValkey}`);
  const removeBundle = buildBundle();
  console.log(`logs and measurements go to ${dir}`);
  const month = [process.execPath, path.join(import.meta.dirname, 'month.ts'), JSON.stringify(settings)];
  const env = { ...process.env, TMPDIR: dir };
  const { status } = spawnSync(path.join(scripts, 'pod-network.sh'), month, { stdio: 'inherit', env });
  removeBundle?.();
  return status === 0 ? 0 : 1;
}
