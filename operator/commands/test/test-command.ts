// `easegress test`: sends the requests of tests through a gateway whose servers are stand-ins.
//
//   send ─▶ gateway ─▶ network ─▶ stand-ins        run-test compares what both ends saw

import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { withDefaults } from '#operator/startup/settings/settings.ts';
import { messageOf } from '#proxy/common/primitives/errors.ts';
import { abridged, counted, someOf } from '#proxy/common/primitives/text/wording.ts';
import { readCommandLine, SettingsError } from '#proxy/common/process/flags.ts';
import { logTo } from '#proxy/common/process/log.ts';
import { existingPath } from '../input/arguments.ts';
import { readPlaces } from '../input/read-files.ts';
import { lines } from '../print.ts';
import { createRedactor } from '../report/redactor.ts';
import { watchSteps } from '../report/step-lines.ts';
import type { Terminal } from '../terminal.ts';
import type { TestFile } from './format.ts';
import { TestGateway } from './gateway.ts';
import type { Network } from './network.ts';
import { isTestFile, readTests } from './read-tests.ts';
import { coverage, flowLines, junitXml, type Result } from './report.ts';
import { runTest, unknownServers } from './run-test.ts';
import { testSettings } from './settings.ts';

interface Run {
  readonly places: readonly string[];
  readonly settings: ReturnType<typeof testSettings.parse>;
  readonly terminal: Terminal;
  readonly network: Network;
  readonly report: (result: Result) => void;
  /** Reports problems that belong to no test, if there are any. */
  readonly fail: (title: string, problems: readonly string[]) => void;
}

const maxLogLines = 10;
/** The last calls of steps that are shown for one test. */
const maxCalls = 20;

export async function testCommand(argv: readonly string[], terminal: Terminal, network: Network): Promise<number> {
  const { several, words, settings } = readCommandLine(testSettings, argv, terminal.env, { repeatable: ['--files'] });
  const places = [...(several.get('--files') ?? []), ...words].map(existingPath);
  if (places.every(isTestFile))
    throw new SettingsError('set the folder with manifests, as in: easegress test manifests');
  const results: Result[] = [];
  const report = (result: Result): void => {
    results.push(result);
    const { file, line, title, failure } = result;
    const head = `${failure.length > 0 ? 'FAIL' : 'ok  '} ${line > 0 ? `${file}:${line}: ` : ''}${title}`;
    terminal.out(lines([head, ...failure.map((text) => `     ${text}`)]));
  };
  const fail: Run['fail'] = (title, failure) => {
    if (failure.length > 0) report({ file: places[0] ?? '', line: 0, title, ms: 0, failure });
  };
  const { files, examples } = await readTests(places.filter((place) => place !== '-'));
  terminal.out(lines(someOf(examples, 5).map((place) => `note: ${place}: not run: no expectation is indented below`)));
  const errors = files.flatMap((file) => file.errors);
  if (errors.length === 0 && files.every(({ tests }) => tests.length === 0))
    errors.push(`there are no tests in ${places.join(', ')}; add a file NAME.tests`);
  fail('cannot read the tests; see `easegress docs test-format`', errors);
  if (errors.length === 0) await runAll(files, { places, settings, terminal, network, report, fail });
  const failed = results.filter(({ failure }) => failure.length > 0).length;
  terminal.out(`${results.length - failed} passed, ${failed} failed\n`);
  if (settings.junit !== '') {
    await mkdir(path.dirname(settings.junit), { recursive: true });
    await writeFile(settings.junit, junitXml(results));
  }
  return failed > 0 ? 1 : 0;
}

async function runAll(files: readonly TestFile[], run: Run): Promise<void> {
  const { places, settings, terminal, report, fail } = run;
  const read = await readPlaces(
    places.filter((place) => !isTestFile(place)),
    terminal,
    { namespaces: settings.namespace },
  );
  // A folder may contain only tests.
  const events = read.filter(
    (event) => event.type !== 'diagnostics' || event.diagnostics[0]?.facts?.isEmpty !== true || event.place === '-',
  );
  const hide = createRedactor(events.flatMap((event) => (event.type === 'upsert' ? [event.object] : [])));
  const logged: string[] = [];
  const log = logTo((level, fields, message) => {
    if (level === 'debug' || logged.length >= maxLogLines) return;
    const details = JSON.stringify(fields, (_, value: unknown) => (value instanceof Error ? messageOf(value) : value));
    logged.push(`     log: ${abridged(hide(`${message} ${details}`), 300)}`);
  });
  const tests = files.flatMap((file) => file.tests);
  const scripts = files.flatMap((file) => (file.tests.length === 0 ? file.scripts : []));
  await using gateway = new TestGateway(run.network);
  const { control, added, errors } = await gateway.start({
    events,
    settings: withDefaults(settings),
    tests,
    scripts,
    log,
  });
  if (added.length > 0) terminal.out(`note: not in the files, so made up: ${someOf(added, 10).join(', ')}\n`);
  fail('the objects have errors', errors);
  const units = control.compiler.units();
  const context = { gateway, jars: new Map(), timeoutMs: settings.timeout, hide };
  const calls: string[][] = [];
  using _steps = watchSteps(hide, (call) => {
    if (calls.push(call) > maxCalls) calls.shift();
  });
  for (const file of files) {
    for (const test of file.tests) {
      logged.length = calls.length = 0;
      const start = performance.now();
      const { differences, record } = await runTest(test, [...file.scripts, ...scripts], context);
      const flow = record === undefined ? [] : flowLines(record, units, gateway).map(hide);
      const steps = calls.flat().map((line) => `    ${line}`);
      const failure = differences.length === 0 ? [] : [...differences, ...flow, ...steps, ...logged];
      report({ ...test, ms: performance.now() - start, failure });
      if (settings.showSteps && failure.length === 0) terminal.out(lines(steps.map((line) => ` ${line}`)));
    }
  }
  const named = files.flatMap((file) => file.scripts.map(({ server }) => server));
  fail('lines outside of tests name unknown servers', unknownServers(named, gateway.standIns));
  const { total, missed } = coverage(units, gateway.reached);
  const title = `tests reached ${total - missed.length} of ${counted(total, 'route')}`;
  const list = missed.map((route) => `not reached: ${route}`);
  if (settings.failOn === 'unreached' && missed.length > 0) fail(title, list);
  else terminal.out(lines([...list, title]));
}
