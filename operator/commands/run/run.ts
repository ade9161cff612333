// `easegress run`: operator and proxy in one process, with no network between them.

import { existsSync } from 'node:fs';
import {
  argumentsFor,
  flagOf,
  parseArguments,
  type ParsedArguments,
  SettingsError,
  settingsOf,
} from '#proxy/common/process/flags.ts';
import { type ProxySettings, proxySettingsSchema, readProxySettings } from '#proxy/settings.ts';
import { applyHttpProxyFlags } from '#proxy/common/process/egress/flags.ts';
import type { Terminal } from '../terminal.ts';
import { localSource } from './local-source.ts';
import { type BesideProxyOptions, besideProxySettings, openBesideProxy } from './open-beside-proxy.ts';
import { remoteSettings } from './run-environment.ts';

export interface RunArguments extends Pick<BesideProxyOptions, 'settings' | 'given' | 'env'> {
  readonly proxy: ProxySettings;
}

export const runFields = { ...besideProxySettings.shape, ...proxySettingsSchema.shape };

export function readRunArguments(argv: readonly string[], env: Terminal['env']): RunArguments {
  // `--port` is not a flag of `run`. It is parsed only to give a helpful error.
  const { words, several, given } = parseArguments(runFields, argv, {
    repeatable: ['--files', '--port'],
    isWord: existsSync,
  });
  if (several.has('--port'))
    throw new SettingsError('there is no flag --port; set `port` in the HTTPServer, or use `easegress serve --port`');
  const [files = env['EASEGRESS_FILES'] ?? '', ...more] = [...(several.get('--files') ?? []), ...words];
  if (files === '') throw new SettingsError('set the folder or file with manifests, as in: easegress run gateway.yaml');
  const oneOnly = several.has('--files') ? '-f can only be used once' : 'it serves one path';
  if (more.length > 0) throw new SettingsError(`${oneOnly}; put the files into one folder`);
  return runArgumentsOf(files, given, env);
}

export function runArgumentsOf(files: string, given: ParsedArguments['given'], env: Terminal['env']): RunArguments {
  // A flag without effect is rejected. An environment variable is not: it may be meant for another command.
  const remote = remoteSettings.map(flagOf).find((flag) => given.has(flag));
  if (remote !== undefined)
    throw new SettingsError(`${remote} is only for \`easegress proxy\`; run includes its operator`);
  const settings = { ...settingsOf(besideProxySettings, given, env), files };
  const proxy = readProxySettings(argumentsFor(proxySettingsSchema.shape, given), env);
  if (!settings.showSteps) return { settings, given, env, proxy };
  // The notices of steps hold credentials, and so never leave the thread that serves the requests.
  if (given.has('--threads') && proxy.threads !== 0)
    throw new SettingsError('--show-steps serves requests in the main thread; remove --threads');
  return { settings, given, env, proxy: { ...proxy, threads: 0 } };
}

/** Resolves after a signal has shut the gateway down. `onServing` is called once, when the first version is applied. */
export async function runGateway(
  options: BesideProxyOptions & RunArguments & { readonly onServing?: () => void },
): Promise<void> {
  const { proxy, given, env } = options;
  applyHttpProxyFlags(proxy);
  const { runProxy } = await import('#proxy/main.ts');
  await using operator = await openBesideProxy(options);
  const { control, log, pages } = operator;
  const serving = Promise.withResolvers<void>();
  void serving.promise.then(options.onServing);
  await runProxy(proxy, {
    log,
    pages,
    source: () => localSource(control.sessions, proxy.name, log, serving.resolve),
    callerReportsRejections: true,
    adminFallsBack: !given.has('--admin') && env['EASEGRESS_ADMIN'] === undefined,
  });
}
