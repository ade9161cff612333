// Real agents and their SDKs against the gateway, with made-up keys. Each script of the folder `agents` starts its own gateway
// and servers in a network namespace, so that no client can reach its makers.

import { execFile, execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';

const root = join(import.meta.dirname, '../../..');
const installed = execFileSync(join(root, 'hack/install/test-servers/ai-clients.sh'), { encoding: 'utf8' }).trim();

async function outcomeOf(script: string, ...more: string[]): Promise<unknown> {
  const command = [process.execPath, join(import.meta.dirname, 'agents', script), installed, ...more];
  const { stdout } = await promisify(execFile)('bash', [join(root, 'hack/cluster/pod-network.sh'), ...command]);
  return JSON.parse(stdout);
}

it("serves Codex, Vercel's AI SDK and Python's anthropic with their defaults", { timeout: 300_000 }, async () => {
  expect(await outcomeOf('models.ts')).toEqual({
    codexAfterOverload: { said: expect.stringContaining('sunny'), calls: 2 },
    codexWithLongInput: { said: expect.stringContaining('context window'), calls: 1 },
    codexAfterSilence: { said: expect.stringContaining('sunny'), calls: 1 },
    codexOverBudget: { said: expect.stringContaining('Quota exceeded'), calls: 0 },
    codexOverQuota: { said: expect.stringContaining('Quota exceeded'), calls: 0 },
    vercelAfterOverload: { said: 'sunny', calls: 2 },
    vercelWithCutStream: { said: expect.stringMatching(/^sunny(?: the provider broke off its answer)+$/), calls: 1 },
    vercelTranslated: { said: 'Hello', calls: 1 },
    vercelTranslatedStream: { said: 'Hello', calls: 1 },
    pythonToolRunner: { said: expect.stringMatching(/asked for Oslo\nHello/), calls: 2 },
  });
});

it.each(['1', '2'])(
  'lets the MCP SDK %s log in, and keeps ten sessions over two servers and two proxies',
  async (major) => {
    expect(await outcomeOf('mcp.ts', major)).toEqual({ logins: 10, keptSessions: 10, servers: 2 });
  },
);

it('balances the calls of the MCP revision without sessions', async () => {
  expect(await outcomeOf('mcp.ts', 'stateless')).toEqual({ logins: 10, keptSessions: 0, servers: 2 });
});
