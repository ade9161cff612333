// A mosquitto on loopback, which the MQTT suites and the bench compare the gateway with.

import { writeFileSync } from 'node:fs';
import path from 'node:path';
import { availableParallelism, userInfo } from 'node:os';
import { startPinned, type Running } from '#test/bench/processes.ts';
import { reservePort } from '../ports.ts';

interface MosquittoOptions {
  /** The content of mosquitto's `acl_file`. */
  readonly acl?: string | undefined;
  /** The content of mosquitto's `password_file`. */
  readonly passwords?: string;
  readonly persists?: boolean;
}

/** `programs` is what hack/install/test-servers/mosquitto.sh prints. Configuration and log go to `dir`. */
export async function startMosquitto(
  programs: string,
  dir: string,
  cores = `0-${availableParallelism() - 1}`,
  { acl, passwords, persists = false }: MosquittoOptions = {},
): Promise<Running & { readonly port: number }> {
  const port = await reservePort();
  const file = path.join(dir, 'mosquitto.conf');
  const settings = ['allow_anonymous true', 'max_packet_size 1048576', 'set_tcp_nodelay true', 'log_type error'];
  if (acl !== undefined) {
    writeFileSync(`${file}.acl`, `${acl}\n`);
    settings.push(`acl_file ${file}.acl`);
  }
  if (passwords !== undefined) {
    writeFileSync(`${file}.passwords`, passwords, { mode: 0o600 });
    settings.push(`password_file ${file}.passwords`);
  }
  // With persistence, Mosquitto saves its state every second, the shortest interval. It acknowledges messages before
  // that.
  if (persists) settings.push('persistence true', `persistence_location ${dir}/`, 'autosave_interval 1');
  // As root, it would change to another user, who cannot use these files.
  settings.push(`user ${userInfo().username}`);
  // With its defaults, mosquitto drops messages when a subscriber falls behind by 1,000.
  const queues = ['max_queued_messages 100000', 'max_inflight_messages 1000'];
  writeFileSync(file, [`listener ${port} 127.0.0.1`, ...settings, ...queues, ''].join('\n'));
  const command = [path.join(programs, 'mosquitto'), '-c', file];
  return { ...(await startPinned(command, cores, port, path.join(dir, 'mosquitto.log'))), port };
}
