// Interactive defaults for `easegress run`: readable logs, the console, and a shutdown that does not wait for load
// balancers. Flags and environment variables override them.

type Environment = Readonly<Record<string, string | undefined>>;

export const atTerminal = 'In a terminal the defaults are --log-format text, --grace 0s and --console.';

export function runEnvironment(env: Environment, { isTTY }: { readonly isTTY?: boolean }): Environment {
  return isTTY === true
    ? { EASEGRESS_LOG_FORMAT: 'text', EASEGRESS_GRACE: '0s', EASEGRESS_CONSOLE: 'true', ...env }
    : env;
}

/** Settings needed only by a proxy with a remote operator. */
export const remoteSettings = ['operator', 'tokenFile', 'caFile', 'ca', 'units'];
