// Real collectors on loopback: the OTLP receiver of the OpenTelemetry Collector, Zipkin and Jaeger. Each is installed
// if it is missing, and is ready when its start function resolves.

import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { vi } from 'vitest';
import { reservePort } from '#test/support/ports.ts';

const installer = path.join(import.meta.dirname, '../../../hack/install/test-servers/collectors.sh');

/** `batches` holds what the receiver has accepted, as OTLP JSON. */
export async function startOtlpReceiver() {
  const [grpcPort, httpPort] = [await reservePort(), await reservePort()];
  const addresses = [`127.0.0.1:${grpcPort}`, `127.0.0.1:${httpPort}`];
  const { lines, ...stop } = await start(await installed('otlp'), addresses, httpPort);
  return { grpcPort, httpPort, batches: lines, ...stop };
}

export async function startZipkin() {
  const port = await reservePort();
  const listen = ['ip=127.0.0.1', `port=${port}`, 'protocols[0]=http'].map(
    (setting) => `--armeria.ports[0].${setting}`,
  );
  const flags = ['-XX:TieredStopAtLevel=1', '-jar', await installed('zipkin'), ...listen];
  return { port, ...(await start('java', flags, port)) };
}

export async function startJaeger() {
  const [collectorPort, agentPort, queryPort] = [await reservePort(), await reservePort(), await reservePort()];
  const ports = {
    'collector.http-server.host-port': collectorPort,
    'processor.jaeger-compact.server-host-port': agentPort,
    'query.http-server.host-port': queryPort,
    'collector.grpc-server.host-port': await reservePort(),
    'query.grpc-server.host-port': await reservePort(),
    'admin.http.host-port': 0,
    'http-server.host-port': 0,
    'processor.jaeger-binary.server-host-port': 0,
    'processor.zipkin-compact.server-host-port': 0,
  };
  const flags = Object.entries(ports).map(([flag, port]) => `--${flag}=127.0.0.1:${port}`);
  // Jaeger traces its own queries, and would send those spans to its default port.
  const running = await start(await installed('jaeger'), [...flags, '--log-level=error'], queryPort, {
    JAEGER_DISABLED: 'true',
  });
  return { collectorPort, agentPort, queryPort, ...running };
}

async function installed(name: string): Promise<string> {
  return (await promisify(execFile)('bash', [installer, name])).stdout.trim();
}

async function start(program: string, flags: readonly string[], httpPort: number, env = {}) {
  const child = spawn(program, flags, { stdio: ['ignore', 'pipe', 'inherit'], env: { ...process.env, ...env } });
  const exited = once(child, 'exit');
  const lines: string[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
  const stop = async (): Promise<void> => {
    child.kill('SIGKILL');
    await exited;
  };
  try {
    await vi.waitFor(() => fetch(`http://127.0.0.1:${httpPort}/health`), { timeout: 120_000, interval: 250 });
  } catch (error) {
    await stop();
    throw error;
  }
  return { lines, [Symbol.asyncDispose]: stop };
}
