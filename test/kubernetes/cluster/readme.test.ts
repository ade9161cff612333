// The shell blocks for a cluster in the README and in docs/, as written and in reading order.

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, inject, it } from 'vitest';
import { manualPages, shellBlocks } from '#hack/check/readme-run.ts';

const root = join(import.meta.dirname, '../../..');
const blocks = manualPages(root).flatMap((page) =>
  shellBlocks(readFileSync(join(root, page), 'utf8'))
    .filter(({ flags }) => flags.includes('cluster'))
    .map((block) => ({ ...block, page })),
);

describe('the manual', () => {
  it('has blocks for a cluster', () => {
    expect(blocks.length).toBeGreaterThan(0);
  });

  for (const { page, line, text } of blocks) {
    it(`has a working block in ${page} line ${line}`, async () => {
      const { kubeconfig, path } = inject('cluster');
      const env = { ...process.env, KUBECONFIG: kubeconfig, PATH: `${path}:${process.env['PATH'] ?? ''}` };
      const block = spawn('bash', ['-e', '-o', 'pipefail', '-c', text], { cwd: root, env });
      let said = '';
      for (const stream of [block.stdout, block.stderr]) stream.on('data', (data: Buffer) => (said += data.toString()));
      const [code]: (number | null)[] = await once(block, 'close');
      if (code !== 0) throw new Error(`exit code ${code}:\n${said}`);
    });
  }
});
