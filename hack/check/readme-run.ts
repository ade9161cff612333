// Runs the shell blocks of the README and of the pages in docs/, each with `bash -e` in a fresh clone, so that they stay
// correct. They run in reading order: the README first, then the pages in the order of its table.
//   sh          is run and must succeed
//   sh serve    starts a server, which keeps running for the blocks after it
//   sh stop     is run, then the server gets Ctrl-C (SIGINT) and must exit cleanly
//   sh cluster  needs a cluster: test/kubernetes/cluster/readme.test.ts runs it
//   sh example  needs the reader's own objects or addresses, and is not run
// `--ran TEXT` names a block that the caller has already run. It is skipped, but must exist.

import { spawn, type ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import path from 'node:path';
import { parseArgs } from 'node:util';

export interface Block {
  readonly line: number;
  readonly flags: readonly string[];
  readonly text: string;
}

/** The fenced blocks of a Markdown text that a shell would run. */
export function shellBlocks(markdown: string): Block[] {
  const blocks: Block[] = [];
  let open: { line: number; flags: string[]; lines: string[] } | null = null;
  for (const [index, line] of markdown.split('\n').entries()) {
    const fence = /^```(.*)$/.exec(line);
    if (fence === null) {
      open?.lines.push(line);
    } else if (open === null) {
      open = { line: index + 1, flags: (fence[1] ?? '').trim().split(/\s+/), lines: [] };
    } else {
      const [language = ''] = open.flags;
      if (['sh', 'shell', 'bash', 'console'].includes(language)) {
        blocks.push({ line: open.line, flags: open.flags.slice(1), text: open.lines.join('\n') });
      }
      open = null;
    }
  }
  return blocks;
}

/** The README and the pages of docs/, relative to `root`, in the order of the table in the README. */
export function manualPages(root: string): string[] {
  const readme = readFileSync(path.join(root, 'README.md'), 'utf8');
  return ['README.md', ...[...readme.matchAll(/^\| \[[^\]]+\]\((docs\/[\w-]+\.md)\)/gm)].map(([, page = '']) => page)];
}

async function main(root: string, ran: string | null): Promise<void> {
  let server: ChildProcess | null = null;
  let failed = 0;
  const blocks = manualPages(root).flatMap((page) =>
    shellBlocks(readFileSync(path.join(root, page), 'utf8')).map((block) => ({ ...block, page })),
  );
  if (ran !== null && !blocks.some(({ text }) => text === ran))
    throw new Error(`no shell block contains exactly: ${ran}`);
  for (const block of blocks) {
    const title = `${block.page} line ${block.line}`;
    if (block.flags.includes('example')) continue;
    if (block.flags.includes('cluster')) {
      console.log(`${title}: needs a cluster, skipped here`);
      continue;
    }
    if (block.text === ran) {
      console.log(`${title}: already run`);
      continue;
    }
    try {
      if (block.flags.includes('serve')) server = await startServer(block.text, root);
      else await runBlock(block.text, root);
      console.log(`${title}: ok`);
      if (block.flags.includes('stop') && server !== null) {
        const ending = server;
        server = null;
        await stopServer(ending);
        console.log(`${title}: the server exited cleanly`);
      }
    } catch (error) {
      failed++;
      console.log(`${title}: FAILED: ${error instanceof Error ? error.message : String(error)}\n${block.text}`);
    }
  }
  if (server !== null) await stopServer(server);
  console.log(`readme: ${blocks.length - failed} passed, ${failed} failed`);
  process.exitCode = failed === 0 && blocks.length > 0 ? 0 : 1;
}

function runBlock(text: string, cwd: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn('bash', ['-e', '-o', 'pipefail', '-c', text], { cwd, stdio: 'inherit', timeout: 600_000 });
    child.on('close', (code) => (code === 0 ? resolve() : reject(new Error(`exit code ${code}`))));
  });
}

/** Starts a server block and waits until it reports that it is ready (its last line explains how to stop it). */
async function startServer(text: string, cwd: string): Promise<ChildProcess> {
  const child = spawn('bash', ['-c', text], { cwd, stdio: ['ignore', 'pipe', 'inherit'], detached: true });
  let output = '';
  child.stdout?.on('data', (data: Buffer) => {
    output += data.toString();
    process.stdout.write(data);
  });
  for (let tenths = 0; tenths < 3000; tenths++) {
    if (/^Ctrl-C ends it/m.test(output)) return child;
    if (child.exitCode !== null) throw new Error(`ended with ${child.exitCode} before it was ready`);
    await sleep(100);
  }
  throw new Error('not ready after 300 s');
}

/** Ctrl-C reaches the whole process group, as it does in a terminal. */
async function stopServer(child: ChildProcess): Promise<void> {
  const closed = new Promise<number | null>((resolve) => child.on('close', resolve));
  if (child.pid !== undefined) process.kill(-child.pid, 'SIGINT');
  const code = await Promise.race([closed, sleep(60_000, 'late' as const)]);
  if (code !== 0 && code !== 130) throw new Error(`the server ended with ${code}`);
}

if (process.argv[1] === import.meta.filename) {
  const { values, positionals } = parseArgs({ options: { ran: { type: 'string' } }, allowPositionals: true });
  await main(path.dirname(path.resolve(positionals[0] ?? 'README.md')), values.ran ?? null);
}
