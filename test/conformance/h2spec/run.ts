// The suites `h2spec` and `h2spec-tls`: run h2spec, with its strict cases, against a gateway whose origin responds at
// once, in cleartext with prior knowledge and over TLS with ALPN. They only test the server role.

import { startJudged } from '../gateway.ts';
import { startOrigin } from '../origin.ts';
import type { Suite, SuiteResult } from '../suite.ts';
import { install, runTool } from '../tool.ts';

const bar = 146;
const limitMs = 180_000;
const body = 'twenty bytes of body';

export const h2spec: Suite = { name: 'h2spec', run: ({ only }) => judge(false, only) };
export const h2specTls: Suite = { name: 'h2spec-tls', run: ({ only }) => judge(true, only) };

async function judge(tls: boolean, only: string | undefined): Promise<SuiteResult> {
  const [command = ''] = await install('h2spec');
  await using origin = await startOrigin(body);
  await using gateway = await startJudged({ originPort: origin.port });
  const port = String(tls ? gateway.tlsPort : gateway.port);
  const argv = ['-h', '127.0.0.1', '-p', port, '-S', '-o', '2', ...(tls ? ['-t', '-k'] : [])];
  const { stdout, stderr } = await runTool(command, [...argv, ...(only === undefined ? [] : [only])], { limitMs });
  return readReport(`${stdout}${stderr}`, only === undefined);
}

export function readReport(report: string, all: boolean): SuiteResult {
  const counts = /(\d+) tests, (\d+) passed/.exec(report);
  if (counts === null) throw new Error(`h2spec said nothing that can be read:\n${report}`);
  const of = Number(counts[1]);
  const passed = Number(counts[2]);
  const failures = report
    .slice(report.indexOf('Failures:') + 'Failures:'.length)
    .split('\n')
    .filter((line) => line.includes('×'))
    .map((line) => line.trim());
  if (passed < of && failures.length === 0) failures.push(`${of - passed} cases failed`);
  if (all && of < bar) failures.push(`only ${of} cases ran`);
  return { passed, of, bar: all ? bar : of, failures };
}
