// The `easegress` command: the table of subcommands, their input and output, and how errors become exit codes.
//
// Dependencies are loaded after the Node version check, and this file uses only syntax that old Node versions can
// parse. A user with the wrong version gets a one-line message instead of syntax errors.

import { buffer } from 'node:stream/consumers';
import { isMainThread, workerData } from 'node:worker_threads';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { escapeControlsInLines } from '#proxy/common/primitives/text/control-characters.ts';
import type { SqliteThreadRole } from '#proxy/features/mqtt/sqlite/file.ts';
import type { FirewallThreadRole } from '#proxy/filters/waf/engine/thread.ts';
import type { dataThreadRole } from '#proxy/runtime/threads/thread-port.ts';
import type { ProxySettings } from '#proxy/settings.ts';
import type { hashThreadRole } from '#proxy/toolkit/credentials/passwords/hash-thread.ts';
import type { Explain } from '#operator/admin/explain/request.ts';
import type { LocalCommand } from './commands/input/local.ts';
import type { Terminal } from './commands/terminal.ts';

const commands: Readonly<Record<string, (argv: readonly string[]) => Promise<number>>> = {
  serve: async (argv) => (await import('./commands/serve/serve.ts')).serveCommand(argv, terminal, loadRouter),
  run: runBoth,
  operator: runOperatorCommand,
  proxy: runProxyCommand,
  runner: runRunnerCommand,
  sidecar: runSidecarCommand,
  validate: async (argv) => (await import('./commands/validate.ts')).validate(argv, terminal),
  test: runTests,
  compile: async (argv) => (await import('./commands/compile.ts')).compileCommand(argv, terminal),
  diff: async (argv) => (await import('./commands/diff/diff.ts')).diffCommand(argv, terminal),
  status: async (argv) => (await import('#operator/commands/status/status.ts')).statusCommand(argv, terminal),
  top: showTop,
  changes: async (argv) => (await import('./commands/changes/changes.ts')).changesCommand(argv, terminal),
  usage: async (argv) => (await import('./commands/usage.ts')).usageCommand(argv, terminal),
  explain: explainRequest,
  console: runConsoleCommand,
  report: async (argv) => (await import('./commands/report/report.ts')).reportCommand(argv, terminal),
  purge: async (argv) => (await import('#operator/commands/purge/purge.ts')).purgeCommand(argv, terminal),
  hosts: async (argv) => (await import('./commands/hosts.ts')).hostsCommand(argv, terminal),
  get: async (argv) => (await import('./commands/objects/read.ts')).getCommand(argv, terminal),
  describe: async (argv) => (await import('./commands/objects/read.ts')).describeCommand(argv, terminal),
  apply: async (argv) => (await import('./commands/objects/write.ts')).applyCommand(argv, terminal),
  delete: async (argv) => (await import('./commands/objects/write.ts')).deleteCommand(argv, terminal),
  migrate: async (argv) => (await import('./commands/migrate/migrate.ts')).migrateCommand(argv, terminal),
  convert: async (argv) => (await import('./commands/convert/convert.ts')).convertCommand(argv, terminal),
  compare: async (argv) => (await import('./commands/compare/compare.ts')).compareCommand(argv, terminal),
  new: async (argv) => (await import('#operator/commands/new/new.ts')).newCommand(argv, terminal),
  bundle: async (argv) => (await import('./commands/bundle/bundle.ts')).bundleCommand(argv, terminal),
  wasm: async (argv) => (await import('./commands/wasm-data.ts')).wasmCommand(argv, terminal),
  docs: async (argv) => (await import('./commands/docs.ts')).docsCommand(argv, terminal),
  schema: async (argv) => (await import('./commands/schema.ts')).schemaCommand(argv, terminal),
  completion: async (argv) => (await import('./commands/help/completion.ts')).completionCommand(argv, terminal),
  version: showVersion,
  help: showHelp,
};

/** The commands that take --local. */
const localCommands: Readonly<Record<string, () => Promise<LocalCommand>>> = {
  status: async () => ({ fields: (await import('./commands/status/status.ts')).statusFields, wordsBeforePaths: 0 }),
  top: async () => ({ fields: (await import('./commands/top/top.ts')).topSettings.shape }),
  changes: async () => ({ fields: (await import('./commands/changes/changes.ts')).changesSettings.shape }),
  usage: async () => ({ fields: (await import('./commands/usage.ts')).usageSettings.shape }),
  console: async () => ({ fields: (await import('./commands/console.ts')).consoleSettings.shape }),
  report: async () => ({ fields: (await import('./commands/report/report.ts')).reportSettings.shape }),
  wasm: async () => ({ fields: (await import('./commands/wasm-data.ts')).wasmSettings.shape, repeatable: ['--files'] }),
  async explain() {
    const { explainFields } = await import('./commands/explain/explain.ts');
    return { fields: explainFields, repeatable: ['--header'], wordsBeforePaths: 1, compiles: true };
  },
  async purge() {
    const { purgeSettings, purgeGrammar } = await import('./commands/purge/purge.ts');
    return { fields: purgeSettings.shape, ...purgeGrammar };
  },
};

/**
 * Commands that are forced to exit after their shutdown. The function runner does that itself, as its threads may be
 * stuck.
 */
const servers = ['run', 'operator', 'proxy', 'sidecar'];
const lingerMs = 1000;

const terminal: Terminal = {
  env: process.env,
  stdin: () => buffer(process.stdin),
  out: (text) => {
    // A reader such as `| head` may close the pipe early.
    if (process.stdout.listenerCount('error') === 0) process.stdout.on('error', endOfPipe);
    process.stdout.write(escapeControlsInLines(text));
  },
  err: (text) => void process.stderr.write(escapeControlsInLines(text)),
  now: () => Date.now(),
};

function endOfPipe(error: NodeJS.ErrnoException): void {
  if (error.code !== 'EPIPE') throw error;
}

/** Prints the final message before the process exits. */
let printFatal = (text: string): void => terminal.err(`${text}\n`);

if (isMainThread) {
  void main(process.argv.slice(2)).then((code) => {
    process.exitCode = code;
    // After a shutdown, a query to a silent server or output that nobody reads would keep the process alive.
    if (servers.includes(process.argv[2] ?? '')) setTimeout(() => process.exit(), lingerMs).unref();
  });
} else {
  // In the bundle, this file is also the entry point of data threads.
  void runDataThread();
}

/** Returns the exit code: 0 for success, 1 for a failure, 2 for a usage error. */
async function main(argv: readonly string[]): Promise<number> {
  const [name = 'help', ...rest] = argv;
  if (name === '--help' || name === '-h') return showHelp(rest);
  if (name === '--version' || name === '-v') return showVersion();
  const command = Object.hasOwn(commands, name) ? commands[name] : undefined;
  if (command === undefined) return unknownCommand(name);
  if (name !== 'help' && rest.some((argument) => argument === '--help' || argument === '-h'))
    return showHelp([name], { isBrief: true });
  try {
    const local = Object.hasOwn(localCommands, name) ? await localCommands[name]?.() : undefined;
    if (local === undefined) return await command(rest);
    const { withLocalGateway } = await import('./commands/input/local.ts');
    return await command(await withLocalGateway(local, rest, terminal));
  } catch (error) {
    const code = await faultOf(name, error);
    // Scripts roll back if `changes` exits with 1, so the command's own failures must have another code.
    return name === 'changes' && code === 1 ? (await import('./commands/changes/wait.ts')).exitCodes.unknown : code;
  }
}

async function unknownCommand(name: string): Promise<number> {
  const { nearest } = await import('#proxy/common/primitives/text/nearest.ts');
  const near = nearest(name, Object.keys(commands));
  const hint = near === null ? `available commands: ${Object.keys(commands).join(', ')}` : `did you mean ${near}?`;
  return complain(`easegress: unknown command ${name}; ${hint}`, 2);
}

async function runDataThread(): Promise<void> {
  const { role } = workerData as { role?: string };
  if (role === ('easegress-hash-thread' satisfies typeof hashThreadRole)) {
    return (await import('#proxy/toolkit/credentials/passwords/hash-thread.ts')).runHashThread();
  }
  if (role === ('easegress-sqlite-thread' satisfies SqliteThreadRole)) {
    await import('#proxy/features/mqtt/sqlite/thread.ts');
    return;
  }
  if (role === ('easegress-firewall-thread' satisfies FirewallThreadRole)) {
    await import('#proxy/filters/waf/engine/thread.ts');
    return;
  }
  if (role !== ('easegress-data-thread' satisfies typeof dataThreadRole)) {
    throw new Error(`the command runs in no thread of role ${String(role)}`);
  }
  await import('#proxy/thread.ts');
}

async function runOperatorCommand(argv: readonly string[]): Promise<number> {
  const { readOperatorSettings } = await import('#operator/startup/settings/settings.ts');
  const settings = readOperatorSettings(argv, process.env);
  await useHttpProxy(settings);
  await useJsonLog(settings);
  const { runOperator } = await import('./main.ts');
  await runOperator(settings, loadRouter);
  return 0;
}

async function runProxyCommand(argv: readonly string[]): Promise<number> {
  const { collectWhenCalm, holdYoungGeneration } = await import('#proxy/common/node-internals/heap-flags.ts');
  collectWhenCalm();
  const loading = holdYoungGeneration();
  const { readProxySettings } = await import('#proxy/settings.ts');
  const settings = readProxySettings(argv, process.env);
  await useHttpProxy(settings);
  const fault = settings.units === '' ? missing(settings) : null;
  if (fault !== null) return complain(`easegress proxy: ${fault}`, 2);
  await useJsonLog(settings);
  const { runProxy } = await import('#proxy/main.ts');
  loading[Symbol.dispose]();
  await runProxy(settings);
  return 0;
}

async function runRunnerCommand(argv: readonly string[]): Promise<number> {
  // Set by `easegress test` for its runner.
  const standIns = process.env['EASEGRESS_STAND_INS'];
  if (standIns !== undefined) (await import('./commands/test/network.ts')).isolateChild(Number(standIns));
  const { readRunnerSettings } = await import('#proxy/features/functions/settings.ts');
  const settings = readRunnerSettings(argv, process.env);
  await useHttpProxy(settings);
  const { runRunner } = await import('#proxy/features/functions/main.ts');
  return runRunner(settings);
}

async function runTests(argv: readonly string[]): Promise<number> {
  const network = (await import('./commands/test/network.ts')).isolate();
  const code = await (await import('./commands/test/test-command.ts')).testCommand(argv, terminal, network);
  // A user's filter may have left a timer behind.
  process.stdout.write('', () => process.exit(code));
  return code;
}

async function runSidecarCommand(argv: readonly string[]): Promise<number> {
  // The init container only redirects connections, so it need not load the whole sidecar.
  if (argv.includes('--intercept=setup')) {
    const { trySetup } = await import('#proxy/features/mesh/interception/setup.ts');
    if (trySetup(argv, process.env)) return 0;
  }
  // runSidecar() resumes them.
  const { suspendCompilers } = await import('#proxy/common/node-internals/compiler-flags.ts');
  suspendCompilers();
  const { readSidecarSettings } = await import('#proxy/features/mesh/sidecar/settings.ts');
  const settings = readSidecarSettings(argv, process.env);
  await useHttpProxy(settings);
  await useJsonLog(settings);
  const { runSidecar } = await import('#proxy/features/mesh/sidecar/main.ts');
  await runSidecar(settings);
  return 0;
}

async function runConsoleCommand(argv: readonly string[]): Promise<number> {
  const { consoleCommand } = await import('./commands/console.ts');
  const { onShutdown } = await import('#proxy/common/process/shutdown.ts');
  const shutdown = onShutdown(() => process.exit(1));
  return consoleCommand(argv, terminal, shutdown.signal).finally(() => shutdown[Symbol.dispose]());
}

async function showTop(argv: readonly string[]): Promise<number> {
  const { topCommand } = await import('./commands/top/top.ts');
  const { ttyScreen } = await import('./commands/top/tty-screen.ts');
  return topCommand(argv, terminal, ttyScreen(process.stdin, process.stdout, process.env['TERM']));
}

/** The operator's code compiles the objects, and the proxy's code routes the request. */
async function explainRequest(argv: readonly string[]): Promise<number> {
  const { explainCommand } = await import('#operator/commands/explain/explain.ts');
  return explainCommand(argv, terminal, await loadRouter());
}

async function loadRouter(): Promise<Explain> {
  return (await import('#proxy/runtime/explain/explain.ts')).explain;
}

/** Reports missing settings for connecting to the operator, before anything starts. */
function missing({ operator, tokenFile, caFile, ca }: ProxySettings): string | null {
  if (operator.length === 0)
    return 'set the address of the operator, as in --operator 127.0.0.1:9443, or a file with --units';
  if (tokenFile === '' || (caFile === '' && ca === '')) {
    return '--token-file and --ca-file are required; the operator writes both files';
  }
  return null;
}

async function runBoth(argv: readonly string[]): Promise<number> {
  const { runEnvironment } = await import('./commands/run/run-environment.ts');
  const { readRunArguments, runGateway } = await import('./commands/run/run.ts');
  const asked = readRunArguments(argv, runEnvironment(process.env, process.stderr));
  await useJsonLog(asked.proxy);
  await runGateway({ ...asked, loadRouter, isTerminal: process.stderr.isTTY });
  return 0;
}

async function showVersion(): Promise<number> {
  const { build } = await import('#proxy/common/process/build.ts');
  process.stdout.write(`easegress ${build} (Node ${process.versions.node})\n`);
  return 0;
}

async function showHelp([name = '']: readonly string[], { isBrief = false } = {}): Promise<number> {
  if (name !== '' && !Object.hasOwn(commands, name)) return unknownCommand(name);
  const { briefHelpText, helpText, usage } = await import('./commands/help/help.ts');
  const catalog = name === '' ? {} : (await import('./commands/help/catalog.ts')).catalog;
  const page = Object.hasOwn(catalog, name) ? catalog[name] : undefined;
  terminal.out(page === undefined ? usage : isBrief ? briefHelpText(name, page) : helpText(page));
  return 0;
}

/** An error that the user can fix is printed as one line, and an internal error with its stack. */
async function faultOf(command: string, error: unknown): Promise<number> {
  const { SettingsError } = await import('#proxy/common/process/flags.ts');
  if (error instanceof SettingsError) return complain(`easegress ${command}: ${error.message}`, 2);
  if (!(error instanceof Error)) throw error;
  const { code, address, port } = error as { code?: string; address?: string; port?: number };
  if (code === 'EADDRINUSE') {
    const flag = command === 'operator' || command === 'runner' ? '--listen or --admin' : '--admin or --debug-port';
    const where = joinHostPort(address ?? '', port ?? '');
    return complain(
      `easegress ${command}: ${where} is in use; stop the process that uses it, or set another address with ${flag}`,
      1,
    );
  }
  const bug = [TypeError, ReferenceError, RangeError, SyntaxError].some((type) => error instanceof type);
  if (!bug) return complain(`easegress ${command}: ${error.message}`, 1);
  const { framesOf } = await import('#proxy/common/process/stacks.ts');
  const { sourceFrames } = await import('#proxy/common/process/source-maps.ts');
  const frames = sourceFrames(framesOf(error)).map((frame) => `\n    at ${frame}`);
  return complain(`easegress ${command}: ${String(error)}${frames.join('')}`, 1);
}

async function useHttpProxy(settings: Pick<ProxySettings, 'useEnvProxy' | 'envProxyTenantHosts'>): Promise<void> {
  (await import('#proxy/common/process/egress/flags.ts')).applyHttpProxyFlags(settings);
}

/** If the log is JSON, prints later messages as JSON too, because a collector parses every line. */
async function useJsonLog({
  logLevel: level,
  logFormat: format,
}: Pick<ProxySettings, 'logLevel' | 'logFormat'>): Promise<void> {
  if (format === 'text') return;
  const { createLogger } = await import('#proxy/common/process/logger.ts');
  printFatal = (text) => createLogger({ level, format }).error({}, text);
}

function complain(text: string, code: number): number {
  printFatal(text);
  return code;
}
