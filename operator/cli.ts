// The `easegress` command, and the only file that knows both the operator and the proxy. It parses the command line and
// starts one of them, or both in one process with no network between them (`easegress run`).
//
// Dependencies are loaded after the Node version check, and this file uses only syntax that old Node versions can
// parse. A user with the wrong version gets a one-line message instead of syntax errors.

import { buffer } from 'node:stream/consumers';
import { isMainThread, workerData } from 'node:worker_threads';
import { joinHostPort } from '#proxy/common/primitives/net/address.ts';
import { escapeControlsInLines } from '#proxy/common/primitives/text/control-characters.ts';
import type { ProxySettings } from '#proxy/settings.ts';
import type { UnitSource } from '#proxy/runtime/sources/source.ts';
import type { Explain } from '#operator/admin/explain/request.ts';
import type { Terminal } from './commands/terminal.ts';

const usage = `easegress: a service gateway

  easegress run -f PATH [flags]     run operator and proxy in one process, from a folder
  easegress operator --files PATH   run the control plane: compile objects, push them to proxies
  easegress operator --kubernetes   run the control plane with the objects of a cluster
  easegress proxy --operator ADDR   run the data plane: serve traffic
  easegress runner --operator ADDR  run the inline functions of a namespace
  easegress sidecar --service NAME  run beside a program, and connect it to the mesh
  easegress validate -f PATH        list all problems with objects
  easegress compile -f PATH         print the units that proxies would receive
  easegress status                  show which objects are served, and which proxies are behind
  easegress top                     show what fails and what is slow, since when, and why
  easegress explain HOST/PATH       show which rule would serve a request, and why
  easegress console                 print a link to the web console
  easegress purge NAME --url URL    remove cached responses of a Pipeline from all proxies
  easegress hosts                   list which namespace holds each host; also assign and release
  easegress get [KIND [NAME]]       list the objects of a gateway with --api-addr; also describe
  easegress apply -f PATH           create or update its objects; also delete
  easegress migrate nginx           show which Ingresses of ingress-nginx can move here
  easegress convert ingress         print Gateways, HTTPRoutes and Pipelines that replace Ingresses
  easegress compare [flags]         show how the answers of an old and a new gateway differ
  easegress new filter NAME         create a folder with a filter of your own and its test
  easegress new wasm NAME           create an AssemblyScript project for a WebAssembly filter
  easegress wasm list-data P F      show the shared data of a WebAssembly filter; also apply-data and delete-data
  easegress version                 print the version
  easegress help [command]          list the flags of a command

Environment variables can replace flags: EASEGRESS_STATE_DIR for --state-dir.
`;

const commands: Readonly<Record<string, (argv: readonly string[]) => Promise<number>>> = {
  run: runBoth,
  operator: runOperatorCommand,
  proxy: runProxyCommand,
  runner: runRunnerCommand,
  sidecar: runSidecarCommand,
  validate: async (argv) => (await import('./commands/validate.ts')).validate(argv, terminal),
  compile: async (argv) => (await import('./commands/compile.ts')).compileCommand(argv, terminal),
  status: async (argv) => (await import('#operator/commands/status/status.ts')).statusCommand(argv, terminal),
  top: showTop,
  explain: explainRequest,
  console: runConsoleCommand,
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
  wasm: async (argv) => (await import('./commands/wasm-data.ts')).wasmCommand(argv, terminal),
  version: showVersion,
  help: showHelp,
};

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

/** Settings needed only by a proxy with a remote operator. */
const remoteSettings = ['operator', 'tokenFile', 'caFile', 'ca', 'units'];

/** Prints the final message before the process exits. */
let printFatal = (text: string): void => terminal.err(`${text}\n`);

if (isMainThread) {
  void main(process.argv.slice(2)).then((code) => {
    process.exitCode = code;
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
  if (name !== 'help' && rest.some((argument) => argument === '--help' || argument === '-h')) return showHelp([name]);
  try {
    return await command(rest);
  } catch (error) {
    return faultOf(name, error);
  }
}

async function unknownCommand(name: string): Promise<number> {
  const { nearest } = await import('#proxy/common/primitives/text/nearest.ts');
  const near = nearest(name, Object.keys(commands));
  const hint = near === null ? `available commands: ${Object.keys(commands).join(', ')}` : `did you mean ${near}?`;
  return complain(`easegress: unknown command ${name}; ${hint}`, 2);
}

async function runDataThread(): Promise<void> {
  const [{ dataThreadRole }, { hashThreadRole, runHashThread }] = await Promise.all([
    import('#proxy/runtime/threads/thread-port.ts'),
    import('#proxy/toolkit/credentials/passwords/hash-thread.ts'),
  ]);
  const { role } = workerData as { role?: string };
  if (role === hashThreadRole) return runHashThread();
  if (role !== dataThreadRole) throw new Error(`the command runs in no thread of role ${String(role)}`);
  await import('#proxy/thread.ts');
}

async function runOperatorCommand(argv: readonly string[]): Promise<number> {
  const { readOperatorSettings } = await import('#operator/startup/settings/settings.ts');
  const settings = readOperatorSettings(argv.map(longFlag), process.env);
  await useJsonLog(settings);
  const { runOperator } = await import('./main.ts');
  await runOperator(settings, loadRouter);
  return 0;
}

async function runProxyCommand(argv: readonly string[]): Promise<number> {
  const { readProxySettings } = await import('#proxy/settings.ts');
  const settings = readProxySettings(argv, process.env);
  const fault = settings.units === '' ? missing(settings) : null;
  if (fault !== null) return complain(`easegress proxy: ${fault}`, 2);
  await useJsonLog(settings);
  const { runProxy } = await import('#proxy/main.ts');
  await runProxy(settings);
  return 0;
}

async function runRunnerCommand(argv: readonly string[]): Promise<number> {
  const { readRunnerSettings } = await import('#proxy/features/functions/settings.ts');
  const settings = readRunnerSettings(argv, process.env);
  const { runRunner } = await import('#proxy/features/functions/main.ts');
  return runRunner(settings);
}

async function runSidecarCommand(argv: readonly string[]): Promise<number> {
  // runSidecar() resumes them.
  const { suspendCompilers } = await import('#proxy/runtime/threads/engine-flags.ts');
  suspendCompilers();
  const { readSidecarSettings } = await import('#proxy/features/mesh/sidecar/settings.ts');
  const settings = readSidecarSettings(argv, process.env);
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
  const { files, rest, more } = takeFiles(argv);
  if (files === '') return complain('easegress run: set the folder or file with manifests, as in -f config/samples', 2);
  if (more) return complain('easegress run: -f can only be used once; put the files into one folder', 2);
  const { takeSettings } = await import('#proxy/common/process/flags.ts');
  const { besideProxySettings, openBesideProxy } = await import('#operator/commands/run/open-beside-proxy.ts');
  const { settings: own, rest: ofProxy } = takeSettings(besideProxySettings, rest, process.env);
  const useless = await remoteFlag(ofProxy);
  if (useless !== undefined)
    return complain(`easegress run: ${useless} is only for \`easegress proxy\`; run includes its operator`, 2);
  const { readProxySettings } = await import('#proxy/settings.ts');
  const { runEnvironment } = await import('#operator/commands/run/run-environment.ts');
  const settings = readProxySettings(ofProxy, runEnvironment(process.env, process.stderr));
  await useJsonLog(settings);
  const { runProxy } = await import('#proxy/main.ts');
  const { localSource } = await import('#operator/commands/run/local-source.ts');
  const operator = await openBesideProxy({ settings: { ...own, files }, loadRouter, proxy: settings });
  try {
    const { control, log, pages } = operator;
    const source = (): UnitSource => localSource(control.sessions, settings.name, log);
    await runProxy(settings, { log, source, tellsRejections: true, pages });
  } finally {
    await operator[Symbol.asyncDispose]();
  }
  return 0;
}

/** A flag without effect is rejected. An environment variable is not: it may be meant for another command. */
async function remoteFlag(argv: readonly string[]): Promise<string | undefined> {
  const { flagOf } = await import('#proxy/common/process/flags.ts');
  const flags = remoteSettings.map(flagOf);
  return argv.find((argument) => flags.includes(argument.split('=')[0] ?? ''));
}

/** Extracts `-f PATH`, `--files PATH` and `--files=PATH`. All other arguments belong to the proxy. */
function takeFiles(argv: readonly string[]): { files: string; rest: string[]; more: boolean } {
  const rest: string[] = [];
  const named: string[] = [];
  for (let i = 0; i < argv.length; i++) {
    const argument = longFlag(argv[i] ?? '');
    if (argument === '--files') named.push(argv[++i] ?? '');
    else if (argument.startsWith('--files=')) named.push(argument.slice('--files='.length));
    else rest.push(argument);
  }
  return { files: named[0] ?? process.env['EASEGRESS_FILES'] ?? '', rest, more: named.length > 1 };
}

function longFlag(argument: string): string {
  return argument === '-f' ? '--files' : argument;
}

async function showVersion(): Promise<number> {
  const { build } = await import('#proxy/common/process/build.ts');
  process.stdout.write(`easegress ${build} (Node ${process.versions.node})\n`);
  return 0;
}

async function showHelp(argv: readonly string[]): Promise<number> {
  const { describeFlags } = await import('#proxy/common/process/flags.ts');
  const { operatorSettingsSchema } = await import('#operator/startup/settings/settings.ts');
  const { besideProxySettings } = await import('#operator/commands/run/open-beside-proxy.ts');
  const { proxySettingsSchema } = await import('#proxy/settings.ts');
  const { runnerSettingsSchema } = await import('#proxy/features/functions/settings.ts');
  const { sidecarSettingsSchema } = await import('#proxy/features/mesh/sidecar/settings.ts');
  const { commandHelp } = await import('./commands/help.ts');
  const { atTerminal } = await import('#operator/commands/run/run-environment.ts');
  const flags: Readonly<Record<string, string>> = {
    operator: describeFlags(operatorSettingsSchema()),
    proxy: describeFlags(proxySettingsSchema),
    runner: describeFlags(runnerSettingsSchema),
    sidecar: describeFlags(sidecarSettingsSchema),
    run: `${describeFlags(besideProxySettings.safeExtend(proxySettingsSchema.shape), {
      without: remoteSettings,
      first: [['-f, --files PATH', 'folder or file with manifests']],
    })}\n${atTerminal}\n`,
  };
  const [name = ''] = argv;
  if (name !== '' && !Object.hasOwn(commands, name)) return unknownCommand(name);
  const of = flags[name];
  process.stdout.write(commandHelp[name] ?? (of === undefined ? usage : `easegress ${name} [flags]\n\n${of}`));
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
  return complain(`easegress ${command}: ${bug ? (error.stack ?? error.message) : error.message}`, 1);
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
