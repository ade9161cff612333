// The suite `slowhttptest`: runs its four slow attacks with 500 connections each. The tool's probe and our own client,
// which opens five connections per second, must get all responses in time. The gateway must close connections with slow
// headers or bodies before the attacker gives up. A slow reader that makes some progress may stay.

import { connect } from 'node:net';
import { stripVTControlCharacters } from 'node:util';
import { startJudged } from '../gateway.ts';
import { startOrigin } from '../origin.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { install, runTool } from '../tool.ts';

const attackSeconds = 30;
/** Timeout of one probe, both ours and the tool's. */
const timeoutMs = 3000;
const betweenProbesMs = 200;

interface Attack {
  readonly name: string;
  readonly argv: readonly string[];
  /** The gateway must have closed every connection before the end. */
  readonly closed: boolean;
}

const attacks: readonly Attack[] = [
  { name: 'slow heads', argv: ['-H', '-i', '5'], closed: true },
  { name: 'slow bodies', argv: ['-B', '-i', '5', '-s', '8192'], closed: true },
  { name: 'ranges', argv: ['-R', '-a', '10', '-b', '3000'], closed: true },
  { name: 'slow readers', argv: ['-X', '-w', '10', '-y', '20', '-n', '5', '-z', '32', '-k', '1'], closed: false },
];

export const slowhttptest: Suite = {
  name: 'slowhttptest',
  async run({ only }): Promise<SuiteResult> {
    const [command = ''] = await install('slowhttptest');
    // Large enough that a slow reader leaves most of it with the gateway.
    await using origin = await startOrigin('x'.repeat(256 * 1024));
    const failures: string[] = [];
    const notes: string[] = [];
    const chosen = attacks.filter(({ name }) => only === undefined || only === name);
    let passed = 0;
    for (const attack of chosen) {
      await using gateway = await startJudged({ originPort: origin.port });
      const { wrongs, note } = await endure(command, attack, gateway.port);
      failures.push(...wrongs.map((wrong) => `${attack.name}: ${wrong}`));
      notes.push(`${attack.name}: ${note}`);
      if (wrongs.length === 0) passed++;
    }
    return { passed, of: chosen.length, bar: chosen.length, failures, notes };
  },
};

async function endure(command: string, attack: Attack, port: number): Promise<{ wrongs: string[]; note: string }> {
  const probes = new Probes(port);
  const load = ['-c', '500', '-r', '200', '-l', String(attackSeconds), '-x', '24', '-p', String(timeoutMs / 1000)];
  const target = ['-u', `http://127.0.0.1:${port}/`];
  const limitMs = (attackSeconds + 30) * 1000;
  const run = await runTool(command, [...attack.argv, ...load, ...target], { limitMs });
  const stdout = stripVTControlCharacters(run.stdout);
  const own = await probes.end();
  const said = [...stdout.matchAll(/service available:\s*(\w+)/g)].map(([, word]) => word);
  const exit = /Exit status:\s*(.+)/.exec(stdout)?.[1]?.trim() ?? 'nothing';
  const wrongs = [...own.wrongs];
  if (said.length === 0) wrongs.push(`slowhttptest said nothing of the service: ${stdout.slice(-500)}`);
  const unavailable = said.filter((word) => word !== 'YES').length;
  if (unavailable > 0) wrongs.push(`slowhttptest found it unavailable ${unavailable} of ${said.length} times`);
  if (attack.closed && exit !== 'No open connections left') wrongs.push(`connections were left open: ${exit}`);
  const maxMs = Math.round(own.maxLatencyMs);
  return { wrongs, note: `${exit}; ${own.asked} probes of ours, the longest ${maxMs} ms` };
}

/** A client that keeps sending requests until it is stopped. */
class Probes {
  private readonly port: number;
  private readonly over = Promise.withResolvers<void>();
  private ended = false;
  private readonly asking: Promise<void>;
  private readonly wrongs: string[] = [];
  private asked = 0;
  private maxLatencyMs = 0;

  constructor(port: number) {
    this.port = port;
    this.asking = this.ask();
  }

  async end(): Promise<{ wrongs: readonly string[]; asked: number; maxLatencyMs: number }> {
    this.ended = true;
    this.over.resolve();
    await this.asking;
    if (this.asked === 0) this.wrongs.push('no probe of ours was made');
    return { wrongs: this.wrongs, asked: this.asked, maxLatencyMs: this.maxLatencyMs };
  }

  private async ask(): Promise<void> {
    while (!this.ended) {
      const began = performance.now();
      const answer = await probe(this.port);
      this.asked++;
      this.maxLatencyMs = Math.max(this.maxLatencyMs, performance.now() - began);
      if (answer !== '') this.wrongs.push(`probe ${this.asked}: ${answer}`);
      await Promise.race([new Promise((resolve) => setTimeout(resolve, betweenProbesMs)), this.over.promise]);
    }
  }
}

/** Returns an empty string for a complete 200 response, and otherwise what was observed. */
function probe(port: number): Promise<string> {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port });
    let text = '';
    const end = (wrong: string): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(wrong);
    };
    const timer = setTimeout(() => end(`no answer within ${timeoutMs} ms`), timeoutMs);
    socket.setEncoding('latin1');
    socket.on('connect', () => socket.write('HEAD / HTTP/1.1\r\nHost: probe\r\nConnection: close\r\n\r\n'));
    socket.on('data', (data: string) => (text += data));
    socket.on('error', (error) => end(error.message));
    socket.on('end', () =>
      end(text.startsWith('HTTP/1.1 200 ') ? '' : `answered ${JSON.stringify(text.slice(0, 40))}`),
    );
  });
}
