// A real Prometheus on loopback with the project's alert rules. By default it scrapes every second.

import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { reservePort } from '#test/support/ports.ts';

const root = path.join(import.meta.dirname, '../../..');
export const monitoringFolder = path.join(root, 'config', 'monitoring');

export interface Series {
  readonly metric: Readonly<Record<string, string>>;
  readonly value: readonly [time: number, value: string];
}

export interface Prometheus extends AsyncDisposable {
  readonly url: string;
  /** Returns `data` from a response of the HTTP API. Rejects if Prometheus reports an error. */
  api<Data>(page: string, parameters?: Readonly<Record<string, string>>): Promise<Data>;
  query(expression: string): Promise<readonly Series[]>;
}

/** Installs the program if it is missing. */
export function prometheusProgram(name: 'prometheus' | 'promtool'): string {
  const folder = execFileSync('bash', [path.join(root, 'hack/install/test-servers/prometheus.sh')], {
    encoding: 'utf8',
  });
  return path.join(folder.trim(), name);
}

/** `targets` maps jobs to admin ports on loopback, or to `host:port`. The API is ready a moment after this resolves. */
export async function startPrometheus(
  targets: Readonly<Record<string, readonly (number | string)[]>>,
  intervals = { scrape_interval: '1s', evaluation_interval: '2s' },
): Promise<Prometheus> {
  const dir = mkdtempSync(path.join(tmpdir(), 'easegress-prometheus-'));
  const config = {
    global: intervals,
    rule_files: [path.join(monitoringFolder, 'alerts.yaml')],
    scrape_configs: Object.entries(targets).map(([job, ports]) => ({
      job_name: job,
      static_configs: [{ targets: ports.map((port) => (typeof port === 'string' ? port : `127.0.0.1:${port}`)) }],
    })),
  };
  writeFileSync(path.join(dir, 'prometheus.yaml'), JSON.stringify(config));
  const address = `127.0.0.1:${await reservePort()}`;
  const flags = ['--config.file=prometheus.yaml', '--enable-feature=exemplar-storage', '--log.level=error'];
  const child = spawn(
    prometheusProgram('prometheus'),
    [...flags, '--storage.tsdb.path=data', `--web.listen-address=${address}`],
    {
      cwd: dir,
      stdio: ['ignore', 'ignore', 'inherit'],
    },
  );
  const exited = once(child, 'exit');
  const api = async <Data>(page: string, parameters: Readonly<Record<string, string>> = {}): Promise<Data> => {
    const response = await fetch(`http://${address}/api/v1/${page}?${new URLSearchParams(parameters).toString()}`);
    if (!response.ok) throw new Error(`${page} ${JSON.stringify(parameters)}: ${await response.text()}`);
    return ((await response.json()) as { data: Data }).data;
  };
  return {
    url: `http://${address}`,
    api,
    query: async (query) => (await api<{ result: Series[] }>('query', { query })).result,
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL');
      await exited;
      rmSync(dir, { recursive: true, force: true });
    },
  };
}
