#!/usr/bin/env node
// The installed command. It is JavaScript, because it must start on the user's Node, however old, and without a build.
//
//   Node is too old?  ─▶ fetch the pinned one (downloads.js), and run this file with it as a child
//   no bundle?        ─▶ build it; npm makes none when it installs from git with scripts turned off
//   then              ─▶ import the bundle

// @ts-check

import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { constants } from 'node:os';
import path from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const self = fileURLToPath(import.meta.url);
const root = path.join(self, '..', '..', '..');
/** Tells the child which descriptor closes when the launcher ends. */
const lifelineVariable = 'EASEGRESS_LAUNCHER_FD';
/** @type {NodeJS.Signals[]} */
const signals = ['SIGTERM', 'SIGINT', 'SIGHUP', 'SIGQUIT', 'SIGUSR1', 'SIGUSR2'];

const [major = 0, minor = 0] = process.versions.node.split('.').map(Number);
if (major < 24 || (major === 24 && minor < 12)) {
  runWith(await download((downloads) => downloads.pinnedNode()));
} else {
  await endWithLauncher();
  let entry = path.join(root, 'dist', 'easegress.js');
  if (!existsSync(entry)) entry = await download((downloads) => downloads.builtBundle(root));
  // Threads and the runner start from this file.
  process.argv[1] = entry;
  void import(pathToFileURL(entry).href);
}

/** @param {(downloads: typeof import('./downloads.js')) => string} step */
async function download(step) {
  try {
    return step(await import('./downloads.js'));
  } catch (error) {
    console.error(`easegress: ${error instanceof Error ? error.message : String(error)}`);
    return process.exit(1);
  }
}

/** @param {string} node */
function runWith(node) {
  const child = spawn(node, [...process.execArgv, self, ...process.argv.slice(2)], {
    stdio: ['inherit', 'inherit', 'inherit', 'pipe'],
    env: { ...process.env, [lifelineVariable]: '3' },
  });
  for (const signal of signals) process.on(signal, () => child.kill(signal));
  child.on('error', (error) => {
    console.error(`easegress: cannot start ${node}: ${error.message}; delete it, and it is fetched again`);
    process.exit(1);
  });
  child.on('exit', (code, signal) => {
    if (signal === null) return process.exit(code);
    // Node keeps SIGUSR1 for its debugger, so the exit code stands in for that signal.
    if (signal !== 'SIGUSR1') process.removeAllListeners(signal).kill(process.pid, signal);
    return process.exit(128 + constants.signals[signal]);
  });
}

/** The launcher cannot pass on SIGKILL, so its child notices that the pipe between them has closed. */
async function endWithLauncher() {
  const fd = process.env[lifelineVariable];
  if (fd === undefined) return;
  delete process.env[lifelineVariable];
  const { Socket } = await import('node:net');
  const end = () => process.kill(process.pid, 'SIGKILL');
  new Socket({ fd: Number(fd), writable: false }).on('close', end).on('error', end).resume().unref();
}
