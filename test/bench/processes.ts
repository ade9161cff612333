// Processes of the bench: pinned to a core, measured through /proc, and killed by their pid.

import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { openSync, readdirSync, readFileSync } from 'node:fs';
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';

export interface Running extends AsyncDisposable {
  readonly pid: number;
  readonly child: ChildProcess;
}

/**
 * Starts `command` on `cores`, in taskset's notation, and resolves when `port` accepts connections. Its output goes to
 * a file.
 */
export async function startPinned(
  command: readonly string[],
  cores: string,
  port: number,
  errorFile: string,
): Promise<Running> {
  const child = spawn('taskset', ['-c', cores, ...command], { stdio: ['ignore', 'ignore', openSync(errorFile, 'a')] });
  const pid = child.pid;
  if (pid === undefined) throw new Error(`cannot start ${command.join(' ')}`);
  const running: Running = { pid, child, [Symbol.asyncDispose]: () => endProcess(child) };
  for (let tries = 0; tries < 3600; tries++) {
    if (child.exitCode !== null)
      throw new Error(`ended with ${child.exitCode}: ${command.join(' ')}\n${read(errorFile).slice(-2000)}`);
    if (await accepts(port)) return running;
    await sleep(50);
  }
  await endProcess(child);
  throw new Error(`nothing listens on ${port} after 3 minutes: ${command.join(' ')}\n${read(errorFile).slice(-2000)}`);
}

export async function endProcess(child: ChildProcess, signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
  if (child.exitCode !== null || child.signalCode !== null) return;
  const closed = new Promise((resolve) => child.once('exit', resolve));
  child.kill(signal);
  await Promise.race([closed, sleep(8000)]);
  if (child.exitCode === null && child.signalCode === null) child.kill('SIGKILL');
  await closed;
}

export function accepts(port: number, host = '127.0.0.1'): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(port, host);
    socket.once('connect', () => {
      socket.destroy();
      resolve(true);
    });
    socket.once('error', () => resolve(false));
  });
}

const ticksPerSecond = 100;

/** User and system time of a process and its descendants, in microseconds. */
export function cpuMicros(pid: number): number {
  return familyOf(pid).reduce((sum, member) => sum + ticks(member), 0) * (1e6 / ticksPerSecond);
}

/** Resident memory of one process, in MB. */
export function residentMb(pid: number): number {
  return statusMb(pid, 'VmRSS');
}

/** The resident memory of one process without the pages of files, which the kernel can share and reclaim. In MB. */
export function anonymousMb(pid: number): number {
  return statusMb(pid, 'RssAnon');
}

/** The peak resident memory of a process, in MB. */
export function peakMb(pid: number): number {
  return statusMb(pid, 'VmHWM');
}

function statusMb(pid: number, field: string): number {
  return Number(new RegExp(`^${field}:\\s+(\\d+)`, 'm').exec(read(`/proc/${pid}/status`))?.[1] ?? Number.NaN) / 1024;
}

/** The CPU time of all threads of one process, at a finer resolution than the ticks of /proc/PID/stat. */
export function cpuNanos(pid: number): number {
  return list(`/proc/${pid}/task`).reduce((sum, task) => {
    const [nanos = '0'] = read(`/proc/${pid}/task/${task}/schedstat`).split(' ');
    return sum + Number(nanos);
  }, 0);
}

/** As `cpuMicros`, at a finer resolution. It misses threads that have ended. */
export function preciseCpuMicros(pid: number): number {
  return familyOf(pid).reduce((sum, member) => sum + cpuNanos(member) / 1000, 0);
}

interface Load {
  readonly requests: number;
  readonly connections?: number;
  /** The class of the expected responses. */
  readonly statuses?: string;
  readonly header?: string;
  /** The requests are POSTs with this file. */
  readonly bodyFile?: string;
}

/** Sends requests from core 0, and returns the CPU that the process takes for each, in microseconds. */
export async function cpuPerRequest(
  pid: number,
  url: string,
  { requests, connections = 32, statuses = '2xx', header, bodyFile }: Load,
): Promise<number> {
  const before = preciseCpuMicros(pid);
  const load = ['h2load', '--h1', '-c', String(connections), '-n', String(requests)];
  if (header !== undefined) load.push('-H', header);
  if (bodyFile !== undefined) load.push('-d', bodyFile);
  const { stdout } = await promisify(execFile)('taskset', ['-c', '0', ...load, url]);
  if (!stdout.includes(` ${requests} ${statuses}`)) throw new Error(`not all responses of ${url} were ${statuses}`);
  return (preciseCpuMicros(pid) - before) / requests;
}

export function familyOf(pid: number): number[] {
  const family = [pid];
  for (const member of family) {
    for (const task of list(`/proc/${member}/task`)) {
      const children = read(`/proc/${member}/task/${task}/children`);
      family.push(
        ...children
          .split(' ')
          .filter((text) => text !== '')
          .map(Number),
      );
    }
  }
  return family;
}

function ticks(pid: number): number {
  const stat = read(`/proc/${pid}/stat`);
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  return Number(fields[11] ?? 0) + Number(fields[12] ?? 0);
}

function read(file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch {
    return ''; // the process or thread has ended meanwhile
  }
}

function list(folder: string): string[] {
  try {
    return readdirSync(folder);
  } catch {
    return [];
  }
}
