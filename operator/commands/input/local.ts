// Points a command at the `easegress run` of the same user: with --local, or if it has no other target and there is no
// kubeconfig. It only rewrites the arguments, to those that name the gateway's socket as a debug address.

import { existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import type { z } from 'zod';
import { codeOf } from '#proxy/common/primitives/errors.ts';
import { type Grammar, parseArguments, SettingsError } from '#proxy/common/process/flags.ts';
import { homeFolder } from '#proxy/common/process/machine.ts';
import { fetchFrom, socketScheme } from '../call-port.ts';
import { allSockets, localGateway, type LocalGateway } from '../run/local-socket.ts';
import type { Terminal } from '../terminal.ts';
import { placeFlags } from './arguments.ts';

type Found = LocalGateway & { readonly address: string };

/** The arguments of a command that can reach a local gateway. */
export interface LocalCommand extends Grammar {
  readonly fields: z.ZodRawShape;
  /** The number of positional arguments before paths. Absent if the command takes no paths. */
  readonly wordsBeforePaths?: number;
  /** The command compiles the gateway's objects itself. */
  readonly compiles?: true;
}

const targetFlags = ['--debug', '--kubernetes', '--kubeconfig', '--context', '--release', '--url'];
const targetVariables = ['DEBUG', 'KUBECONFIG', 'CONTEXT', 'RELEASE', 'URL'].map((name) => `EASEGRESS_${name}`);

export async function withLocalGateway(
  command: LocalCommand,
  argv: readonly string[],
  terminal: Terminal,
): Promise<readonly string[]> {
  const { env } = terminal;
  const { fields, wordsBeforePaths = Infinity } = command;
  const pathFlags = wordsBeforePaths === Infinity ? [] : placeFlags;
  const { words, given, several, switches } = parseArguments(fields, argv, {
    repeatable: [...(command.repeatable ?? []), ...pathFlags],
    switches: [...(command.switches ?? []), '--local'],
  });
  const rest = argv.filter((argument) => !/^--local(?:=|$)/.test(argument));
  const place = pathFlags.find((flag) => several.has(flag)) ?? words[wordsBeforePaths];
  const targets = targetFlags.filter((flag) => given.has(flag));
  const other = targets[0] ?? place;
  const isRequested = switches.has('--local');
  if (isRequested && other !== undefined)
    throw new SettingsError(`--local and ${other} exclude each other; keep one of them`);
  const debug = given.get('--debug') ?? '';
  // A gateway that is named by its socket tells its folder too.
  if (command.compiles === true && debug.startsWith(socketScheme) && targets.length === 1 && place === undefined) {
    const named = (await runningGateways(env)).find(({ address }) => address === debug);
    if (named !== undefined) return [...objectFlags(named), ...rest];
  }
  const isAsked = isRequested || env['EASEGRESS_LOCAL'] === 'true';
  if (other !== undefined || (!isAsked && (hasCluster(env) || targetVariables.some((name) => env[name])))) return rest;
  const gateway = selectGateway(await runningGateways(env));
  if (gateway === undefined && !isAsked) return rest;
  if (gateway === undefined) throw new Error('no `easegress run` of this user was found; start one, or omit --local');
  terminal.err(`gateway: ${titleOf(gateway)}\n`);
  return [...(command.compiles === true ? objectFlags(gateway) : []), `--debug=${gateway.address}`, ...rest];
}

function objectFlags({ files, flags }: LocalGateway): string[] {
  return [`--files=${files}`, ...flags];
}

function hasCluster(env: Terminal['env']): boolean {
  return (
    Boolean(env['KUBECONFIG'] || env['KUBERNETES_SERVICE_HOST']) ||
    existsSync(path.join(homeFolder(), '.kube', 'config'))
  );
}

async function runningGateways(env: Terminal['env']): Promise<Found[]> {
  const found = allSockets(env).map(async (file) => {
    const address = socketScheme + file;
    try {
      const response = await fetchFrom(address, '/debug/gateway', {
        method: 'POST',
        signal: AbortSignal.timeout(5_000),
      });
      return [{ ...localGateway.parse(await response.json()), address }];
    } catch (error) {
      // Nothing listens on the socket, so a gateway that was killed has left it behind.
      if (codeOf(error) === 'ECONNREFUSED') rmSync(file, { force: true });
      return [];
    }
  });
  return (await Promise.all(found)).flat();
}

/** If several gateways run, selects the one that was started in the current folder or serves it. */
function selectGateway(all: readonly Found[]): Found | undefined {
  const here = all.length > 1 ? all.filter(({ cwd, files }) => [cwd, files].includes(process.cwd())) : all;
  if (here.length === 1 || all.length === 0) return here[0];
  const lines = all.map((gateway) => `  --debug ${gateway.address}  ${titleOf(gateway)}`);
  throw new SettingsError(`several gateways run; change to the folder of one, or name it:\n${lines.join('\n')}`);
}

function titleOf({ files, pid }: LocalGateway): string {
  return `easegress run ${files} (pid ${pid})`;
}
